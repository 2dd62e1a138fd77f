"""A maintenance of the whole cluster begins and ends when every member has stored that."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState
from hamgr.core.effects import Kind
from hamgr.core.events import Verb
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.requests.validation import listed
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership

PATIENCE = 55.0
"""Seconds that the members have to store it: who asked at an older node waits for 60."""


@dataclass(slots=True)
class _Wish:
    """The coordinator waits until every member has stored that it begins or ends."""

    wanted: bool
    until: float
    requesters: list[Requester]


@dataclass(eq=False, repr=False)
class Maintenance:
    """What operators asked for, as the coordinator carries it out."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _election: Election
    _leadership: Leadership
    _arbitration: Arbitration
    _answers: Answers

    def __post_init__(self) -> None:
        self._wish: _Wish | None = None
        self._ended_in: int | None = None

    def ends(self, coordinator: Coordinator) -> bool:
        """An operator ended it in this reign. The members' reports may be older than the last work by hand, so only
        the next reign gives orders again."""
        return self._ended_in == coordinator.epoch and not coordinator.draft.state.maintenance

    def serve(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        verb, state = Verb(forward.verb), coordinator.draft.state
        wanted = verb in (Verb.MAINTENANCE_ON, Verb.NETWORK_MAINTENANCE_ON)
        if refusal := self._refusal(coordinator, verb, wanted):
            self._answers.answer(requester, False, refusal)
            return
        network = verb is Verb.NETWORK_MAINTENANCE_ON or (wanted and state.network)
        if (wanted, network) != (state.maintenance, state.network):
            who = forward.operator or "an operator"
            what = "begins: nothing is started, stopped or fenced" if wanted else "ends"
            text = f"network maintenance {what}, and no node is reset" if network else f"maintenance {what}"
            self._outbox.tell(Kind.MAINTENANCE, f"{text} ({who})", operator=forward.operator)
        if state.maintenance and not wanted:
            self._ended_in = coordinator.epoch
        coordinator.draft.amend(maintenance=wanted, network=network, pushing=False)
        if self._wish is None or self._wish.wanted is not wanted:
            self._overtaken(f"meanwhile somebody ran `hamgr maintenance {'on' if wanted else 'off'}`")
            self._wish = _Wish(wanted, now + PATIENCE, [])
        self._wish.until = now + PATIENCE
        self._wish.requesters.append(requester)

    def _refusal(self, coordinator: Coordinator, verb: Verb, wanted: bool) -> str:
        state = coordinator.draft.state
        if self._me.only_watches and not wanted:
            return f"{self._me.name} is in a change-over: hamgr changeover status"
        if verb is Verb.NETWORK_MAINTENANCE_OFF and state.maintenance and not state.network:
            return "this maintenance is not one of the network; to end it: hamgr maintenance off"
        if not wanted and (lost := coordinator.evidence.lost()):
            return f"{', '.join(lost)} would be fenced: start hamgrd there first, or run `hamgr fence ack` if it is off"
        if state.proposed.version or (state.pushing and verb is Verb.NETWORK_MAINTENANCE_ON):
            return "a configuration is being pushed: look at `hamgr status`"
        return self.too_old(coordinator) if verb is Verb.NETWORK_MAINTENANCE_ON else ""

    def too_old(self, coordinator: Coordinator) -> str:
        """Why only the plain maintenance is possible; "" if all that keep the cluster state know the others too."""
        spec, said = self._me.spec, self._arbitration.said
        old = [name for name in spec.names if name not in coordinator.draft.state.upgraded]
        if not old and spec.arbiter and said is None:
            return (
                "the arbiter has not answered yet, so its version is unknown:"
                " try again when it answers, or use plain `hamgr maintenance on`"
            )
        old += ["the arbiter"] if spec.arbiter and (said is None or not said.revision) else []
        if not old:
            return ""
        return (
            f"{', '.join(old)} may run an older hamgr, which would forget this maintenance:"
            " upgrade and start it there, or use plain `hamgr maintenance on`"
        )

    def end(self, now: float, coordinator: Coordinator, why: str) -> None:
        """What began it is over."""
        coordinator.draft.amend(maintenance=False, network=False, pushing=False)
        self._overtaken(f"meanwhile the maintenance ended: {why}")
        self._wish = _Wish(False, float("inf"), [])
        self._outbox.tell(Kind.MAINTENANCE, f"maintenance ends: {why}")
        self._agenda.decide_anew()

    def settle(self, now: float) -> None:
        """Every member must have stored it. At its end everything is probed anew, under a new epoch: who knows what the
        humans did meanwhile."""
        wish, coordinator = self._wish, self._leadership.coordinator
        if wish is None or coordinator is None or coordinator.draft.published.maintenance is not wish.wanted:
            return
        state = coordinator.draft.published
        unspared = coordinator.draft.state.network and not (state.network and {*coordinator.members} <= {*state.spared})
        if unspared or not coordinator.view.stored_by_members():
            return
        self._wish = None
        self._answer(wish, True, _begun(coordinator) if wish.wanted else f"maintenance is over{what_stays(state)}")
        if not wish.wanted:
            self._leadership.later_epoch(now, self._election.epoch + 1)

    def pulse(self, now: float) -> None:
        """Once a keepalive: who asked is not left without an answer."""
        wish, coordinator = self._wish, self._leadership.coordinator
        if wish is not None and (coordinator is None or now >= wish.until):
            # It is still done as soon as every member has stored it, if this node goes on as coordinator.
            self._answer(wish, False, "not every member stored it in time; look at `hamgr status`")
            self._wish = None if coordinator is None else _Wish(wish.wanted, float("inf"), [])
            if coordinator is not None and self.ends(coordinator):
                self._leadership.later_epoch(now, self._election.epoch + 1)  # the other members' groups can't wait

    def _overtaken(self, text: str) -> None:
        if self._wish is not None:
            self._answer(self._wish, False, text)

    def _answer(self, wish: _Wish, done: bool, text: str) -> None:
        for requester in wish.requesters:
            self._answers.answer(requester, done, text)
        wish.requesters.clear()


def _begun(coordinator: Coordinator) -> str:
    if not coordinator.draft.state.network:
        return "maintenance is on"
    away = [name for name in coordinator.spec.names if name not in coordinator.members]
    but = f"; {', '.join(away)} is not online, and may not know of it" if away else ""
    return f"network maintenance is on: no node is reset when it loses the others{but}"


def what_stays(state: ClusterState) -> str:
    """What to add to the news that one maintenance is over."""
    if state.maintenance:
        return "; the whole cluster is still in maintenance (hamgr maintenance off)"
    if not state.parts:
        return ""
    return f"; still in maintenance: {listed([part.name for part in state.parts])} ({state.parts[0].command('off')})"
