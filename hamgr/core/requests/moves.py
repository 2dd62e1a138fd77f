"""Whether the groups that an operator moved run where they should: the answer to his request waits for that."""

from __future__ import annotations

from dataclasses import dataclass, field

from hamgr.core.cluster import GroupState
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership

BEFORE = 5.0
"""Seconds before the end of his patience, an operator is told what a move waits for. It goes on all the same."""

SHORT = 60
"""Seconds that a node of an older version waits."""


def answer_by(now: float, forward: Forward) -> float:
    """When a request that came now must be answered at the latest."""
    return now + (forward.patience or SHORT) - BEFORE


@dataclass(slots=True)
class _Move:
    """wanted: group -> where it is to run, "" for anywhere but on `leaving`. said: what else the answer says, first.
    ends: group -> where it runs, or why it does not, as soon as that is known."""

    requesters: list[Requester]
    wanted: dict[str, str]
    until: float
    leaving: str = ""
    said: str = ""
    runs: dict[str, str] = field(default_factory=dict)
    fails: dict[str, str] = field(default_factory=dict)


@dataclass(eq=False, repr=False)
class Moves:
    """The moves of one coordinator that were asked for and have not come to their end."""

    _me: ThisNode
    _agenda: Agenda
    _election: Election
    _leadership: Leadership
    _answers: Answers

    def __post_init__(self) -> None:
        self._moves: list[_Move] = []
        self._epoch = 0
        """Of their reign. Who asked puts his request to the next one."""

    def follow(
        self, until: float, requesters: list[Requester], wanted: dict[str, str], leaving: str = "", said: str = ""
    ) -> None:
        """Answer them when each of these groups runs where it is wanted, or can't; at the latest then."""
        self._begin(self._election.epoch)
        self._moves.append(_Move(requesters, wanted, until, leaving, said))
        self._agenda.decide_anew()

    def _begin(self, epoch: int) -> None:
        if epoch != self._epoch:
            self._epoch = epoch
            self._moves.clear()

    def settle(self, coordinator: Coordinator) -> None:
        """The groups have just been given their nodes: answer those whose wish came true, or can't."""
        self._begin(coordinator.epoch)
        if coordinator.view.silent():
            return
        for move in [*self._moves]:
            for group, target in move.wanted.items():
                if group not in move.runs and group not in move.fails:
                    self._look(coordinator, move, group, target)
            if len(move.runs) + len(move.fails) == len(move.wanted):
                self._end(move)

    def _look(self, coordinator: Coordinator, move: _Move, group: str, target: str) -> None:
        owner = coordinator.view.owner(group)
        runs = bool(owner) and coordinator.members[owner].state(group) is GroupState.STARTED
        if runs and owner == (target or owner) and owner != move.leaving:
            move.runs[group] = owner
        elif coordinator.draft.state.maintenance or group in coordinator.allocation.placing.situation.fixed:
            move.fails[group] = f"{group} is not moved: a maintenance began meanwhile"
        elif not owner and (gone := self._gone(coordinator, group)):
            move.fails[group] = f"{group} does not run: it runs after {' and '.join(gone)}, for which there is no node"
        elif target:
            if why := self._hindrance(coordinator, group, target):
                move.fails[group] = f"{group} does not run on {target}: {why}"
        elif not owner and coordinator.allocation.targets.get(group) == "":
            move.fails[group] = f"{group} does not run: {'; '.join(coordinator.orders.waits.get(group, ()))}"

    def _gone(self, coordinator: Coordinator, group: str) -> list[str]:
        """The groups without which it does not start, and which don't start either, directly or not."""
        after = self._me.spec.group(group).after
        return [one for one in after if not coordinator.allocation.targets.get(one) or self._gone(coordinator, one)]

    def _hindrance(self, coordinator: Coordinator, group: str, target: str) -> str:
        """Why it won't come there any more; "" while it may."""
        member = coordinator.members.get(target)
        if member is None:
            return f"{target} was lost meanwhile"
        report = member.groups.get(group)
        if report is not None and report.barred:
            return f"it failed there: {report.failure or report.detail}"
        if coordinator.draft.pinned(group) == target:
            return ""
        return coordinator.view.resting(target) or "meanwhile the cluster, or somebody else, gave it another node"

    def _end(self, move: _Move) -> None:
        self._moves.remove(move)
        where: dict[str, list[str]] = {}
        for group, owner in move.runs.items():
            where.setdefault(owner, []).append(group)
        told = [f"{', '.join(groups)} {'runs' if len(groups) == 1 else 'run'} on {on}" for on, groups in where.items()]
        text = "; ".join(filter(None, [move.said, *move.fails.values(), *told]))
        for requester in move.requesters:
            self._answers.answer(requester, not move.fails, text)

    def pulse(self, now: float) -> None:
        """Once a keepalive: who asked is not left without an answer."""
        coordinator = self._leadership.coordinator
        if coordinator is None:
            self._moves.clear()
            return
        for move in [one for one in self._moves if now >= one.until]:
            for group in sorted(move.wanted.keys() - move.runs.keys() - move.fails.keys()):
                waits = "; ".join(coordinator.orders.waits.get(group, ())) or "it is still being stopped or started"
                move.fails[group] = f"{group} does not run yet: {waits}"
            self._end(move)
