"""Operators have groups moved: a node goes on standby, or gives some groups up, or takes some over."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster import SELECTIONS, ClusterSpec, GroupSpec
from hamgr.core.events import Verb
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.condition import Condition
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.forecast import given_up, in_words, kept_from, left_alone_on, stopped_by_standby
from hamgr.core.requests.moves import Moves, answer_by
from hamgr.core.votes.leadership import Leadership


@dataclass(slots=True)
class _Standby:
    """The coordinator waits for a node to say that it is on standby (or online)."""

    wanted: bool
    until: float
    requests: list[Requester]
    forward: Forward
    leaves: tuple[str, ...] = ()
    """The groups that are to run elsewhere then."""
    stops: str = ""
    """Which groups run nowhere then, and why: an operator accepted that."""


class Handovers:
    """The wishes of operators at the coordinator that concern where groups run."""

    def __init__(
        self, me: ThisNode, outbox: Outbox, condition: Condition, leadership: Leadership, answers: Answers, moves: Moves
    ) -> None:
        self._me = me
        self._outbox = outbox
        self._condition = condition
        self._leadership = leadership
        self._answers = answers
        self._moves = moves
        self._standbys: dict[str, _Standby] = {}

    def serve_standby(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        target = forward.node or requester.node
        wanted = forward.verb == Verb.STANDBY.value
        member = coordinator.members.get(target)
        if member is None:
            self._answers.answer(requester, False, f"{target} is not online now")
            return
        if wanted and forward.group not in ("", "all"):
            self._give_up(answer_by(now, forward), coordinator, requester, target, forward.group)
            return
        stays = left_alone_on(coordinator, target) if wanted else {}
        if stays and not forward.force:
            text = f"hamgr can't move {in_words(stays)}. To move only the other groups: hamgr standby {target} --force"
            self._answers.answer(requester, False, text)
            return
        stops = stopped_by_standby(coordinator, target) if wanted else {}
        if stops and not forward.force:
            forced = f"hamgr standby {target} --force"
            text = f"no other node could run {in_words(stops)}. To stop the groups anyway: {forced}"
            self._answers.answer(requester, False, text)
            return
        command = Forward(forward.request, forward.verb, target, "", forward.operator)
        asked = self._standbys.get(target)
        if asked is not None and asked.wanted is wanted:
            asked.requests.append(requester)
            return
        if asked is not None:
            self._end(target, False, f"somebody ran `hamgr {forward.verb} {target}` meanwhile")
        runs = [group.name for group in self._me.spec.groups if group.enabled and member.may_run(group.name)]
        moves = wanted and not coordinator.draft.state.maintenance
        leaves = tuple(name for name in runs if moves and name not in stops and name not in stays)
        until = answer_by(now, forward)
        self._standbys[target] = _Standby(wanted, until, [requester], command, leaves, in_words(stops))
        if target == self._me.name:
            self._condition.set_standby(wanted)
        else:
            self._outbox.send(target, command)

    def _give_up(
        self, until: float, coordinator: Coordinator, requester: Requester, leaving: str, selection: str
    ) -> None:
        """hb_standby local|foreign|failback: hand these groups over, once."""
        selected = _selected(self._me.spec, selection, leaving, giving=True)
        leaves = [group.name for group in selected if coordinator.view.owner(group.name) == leaving]
        moves, stuck = given_up(coordinator, leaving, leaves)
        if stuck:
            self._answers.answer(requester, False, f"no other node could run {in_words(stuck)}")
            return
        coordinator.draft.pin(moves)
        if moves:
            self._moves.follow(until, [requester], moves)
        else:
            self._answers.answer(requester, True, f"{leaving} runs none of the {selection} groups")

    def settle(self) -> None:
        """Answer those whose node has reported what was asked, or see where its groups go."""
        coordinator = self._leadership.coordinator
        for target in list(self._standbys):
            wish = self._standbys[target]
            member = coordinator.members.get(target) if coordinator is not None else None
            if member is not None and member.report is not None and member.report.standby == wish.wanted:
                word = "on standby" if wish.wanted else "online"
                stops = f"; no other node can run {wish.stops}" if wish.stops else ""
                said = f"{target} is {word}{stops}"
                del self._standbys[target]
                if wish.leaves:
                    self._moves.follow(wish.until, wish.requests, dict.fromkeys(wish.leaves, ""), target, said)
                else:
                    for requester in wish.requests:
                        self._answers.answer(requester, True, said)

    def release(self, coordinator: Coordinator, group: str) -> tuple[bool, str]:
        """The cluster chooses its node again; if that is another one, and it fails back, it moves."""
        held = coordinator.draft.pinned(group)
        coordinator.draft.unpin({group})
        told = f"{group} is not held on {held} any more" if held else f"nobody holds {group}"
        return True, f"{told}: the cluster chooses its node"

    def serve_takeover(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        spec = self._me.spec
        target = forward.node or requester.node
        member = coordinator.members.get(target)
        if coordinator.draft.state.maintenance:
            self._answers.answer(requester, False, "in maintenance nothing is moved: hamgr maintenance off")
            return
        if member is None:
            self._answers.answer(requester, False, f"{target} is not online now")
            return
        if why := coordinator.view.resting(target):
            self._answers.answer(requester, False, f"{target} can't run groups now: {why}")
            return
        groups = _selected(spec, forward.group, target, giving=False)
        if [group.name for group in groups if not group.enabled] == [forward.group]:
            self._answers.answer(
                requester, False, f"{forward.group} runs nowhere: enabled = false in the configuration"
            )
            return
        groups = [group for group in groups if group.enabled]
        if not groups:
            self._answers.answer(requester, True, f"there is no {forward.group} group of {target}")
            return
        tied = [group for group in groups if group.together_with and forward.group == group.name]
        if tied:
            leaders = " and ".join(tied[0].together_with)
            self._answers.answer(
                requester, False, f"{forward.group} runs where {leaders} runs: move that group instead"
            )
            return
        wanted = [group.name for group in groups if not group.together_with]
        kept = kept_from(coordinator, target, wanted)
        able = [name for name in wanted if name not in kept]
        if not able:
            self._answers.answer(requester, False, f"{target} can't run {in_words(kept)}")
            return
        coordinator.draft.pin(dict.fromkeys(able, target))
        but = {name: why for name, why in kept.items() if target in candidates_of(spec, spec.group(name))}
        said = f"not {in_words(but)}" if but else ""
        self._moves.follow(answer_by(now, forward), [requester], dict.fromkeys(able, target), said=said)

    def refused(self, target: str, request: int, text: str) -> None:
        """The node itself says that it can't."""
        wish = self._standbys.get(target)
        if wish is not None and wish.forward.request == request:
            self._end(target, False, text)

    def _end(self, target: str, done: bool, text: str) -> None:
        for requester in self._standbys.pop(target).requests:
            self._answers.answer(requester, done, text)

    def pulse(self, now: float) -> None:
        """Once a keepalive: repeat what is on its way, and give up what took too long."""
        self._moves.pulse(now)
        for target in list(self._standbys):
            wish = self._standbys[target]
            if (
                now >= wish.until
                or self._leadership.coordinator is None
                or target not in self._leadership.coordinator.members
            ):
                self._end(target, False, f"{target} did not answer")
            elif target != self._me.name:
                self._outbox.send(target, wish.forward)


def _selected(spec: ClusterSpec, selection: str, node: str, giving: bool) -> list[GroupSpec]:
    """The groups that a name, or one of Heartbeat's words, means for this node; giving: it gives them up."""
    if selection in ("", "all"):
        return list(spec.groups)
    if selection not in SELECTIONS:
        return [group for group in spec.groups if group.name == selection]
    at_home = selection == "local" or (selection == "failback" and not giving)
    return [group for group in spec.groups if (candidates_of(spec, group)[0] == node) is at_home]
