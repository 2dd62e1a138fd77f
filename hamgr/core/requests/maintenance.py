"""A maintenance of the whole cluster begins and ends when every member has stored that."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.core.events import Verb
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.peers.membership import Membership
from hamgr.core.reign.coordinator import Coordinator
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
    _disk: Disk
    _election: Election
    _membership: Membership
    _leadership: Leadership
    _answers: Answers

    def __post_init__(self) -> None:
        self._wish: _Wish | None = None

    def serve(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        wanted = forward.verb == Verb.MAINTENANCE_ON.value
        if self._me.only_watches and not wanted:
            self._answers.answer(requester, False, f"{self._me.name} is in a change-over: hamgr changeover status")
            return
        lost = coordinator.evidence.lost()
        if lost and not wanted:
            names = ", ".join(lost)
            text = f"{names} would be fenced: start hamgrd there first, or run `hamgr fence ack` if it is off"
            self._answers.answer(requester, False, text)
            return
        if coordinator.draft.state.proposed.version:
            self._answers.answer(requester, False, "a configuration is being pushed: look at `hamgr status`")
            return
        coordinator.draft.amend(pushing=False)
        if wanted != coordinator.draft.state.maintenance:
            who = forward.operator or "an operator"
            what = "begins: nothing is started, stopped or fenced" if wanted else "ends"
            self._outbox.tell(Kind.MAINTENANCE, f"maintenance {what} ({who})", operator=forward.operator)
        coordinator.draft.amend(maintenance=wanted)
        if self._wish is None or self._wish.wanted is not wanted:
            self._overtaken(f"meanwhile somebody ran `hamgr maintenance {'on' if wanted else 'off'}`")
            self._wish = _Wish(wanted, now + PATIENCE, [])
        self._wish.until = now + PATIENCE
        self._wish.requesters.append(requester)

    def end(self, now: float, coordinator: Coordinator, why: str) -> None:
        """What began it is over."""
        coordinator.draft.amend(maintenance=False, pushing=False)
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
        stored = [self._disk.state.stamp]
        for name in coordinator.members:
            beat = self._membership.peers[name].heartbeat if name != self._me.name else None
            if beat is not None:
                stored.append(beat.stored)
        if min(stored) < coordinator.draft.published.stamp:
            return
        self._wish = None
        self._answer(wish, True, "maintenance is on" if wish.wanted else "maintenance is over")
        if not wish.wanted:
            self._leadership.later_epoch(now, self._election.epoch + 1)

    def pulse(self, now: float) -> None:
        """Once a keepalive: who asked is not left without an answer."""
        wish, coordinator = self._wish, self._leadership.coordinator
        if wish is not None and (coordinator is None or now >= wish.until):
            # It is still done as soon as every member has stored it, if this node goes on as coordinator.
            self._answer(wish, False, "not every member stored it in time; look at `hamgr status`")
            self._wish = None if coordinator is None else _Wish(wish.wanted, float("inf"), [])

    def _overtaken(self, text: str) -> None:
        if self._wish is not None:
            self._answer(self._wish, False, text)

    def _answer(self, wish: _Wish, done: bool, text: str) -> None:
        for requester in wish.requesters:
            self._answers.answer(requester, done, text)
        wish.requesters.clear()
