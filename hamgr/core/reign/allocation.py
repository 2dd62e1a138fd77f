"""Where the coordinator wants each group: it gives placement the facts of the view, and keeps the result."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hamgr.core.cluster import GroupState
from hamgr.core.epochs import is_overriding
from hamgr.core.local.this_node import ThisNode
from hamgr.core.placing.capacity import bundles
from hamgr.core.placing.hindrance import (
    Candidate,
    in_maintenance,
    kept_for_maintenance,
    refusals,
    refused_for_maintenance,
)
from hamgr.core.placing.placement import Layout, Placing, Situation
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.failback_delays import FailbackDelays
from hamgr.core.reign.group_ties import is_started
from hamgr.core.reign.health_scores import HealthScores
from hamgr.core.reign.left_alone import place_of
from hamgr.core.reign.view import View


@dataclass(eq=False, repr=False)
class Allocation:
    """targets: group -> its node, "" for none. placing: the last round in which groups were given their nodes. moving:
    group -> where it is being moved for the sake of balance. failback_closed: the groups that don't go home now."""

    _me: ThisNode
    _draft: Draft
    _view: View
    _evidence: Evidence

    def __post_init__(self) -> None:
        spec = self._me.spec
        self._layout = Layout(spec, spec.in_placing_order(), bundles(spec), any(group.needs for group in spec.groups))
        self.targets: dict[str, str] = {}
        self.moving: dict[str, str] = {}
        self.placing = Placing(self._layout, Situation({}, {}, {}), self.targets)
        self.failback_closed: frozenset[str] = frozenset()
        self._health = HealthScores(spec.health_delay)
        self._delays = FailbackDelays(spec)

    def close_failback(self, groups: frozenset[str]) -> None:
        self.failback_closed = groups

    def move(self, group: str, node: str) -> None:
        self.moving[group] = node

    def begin_round(self, now: float) -> None:
        """All members have reported: `placing` is a new round, in which no group has its node yet."""
        members = self._view.members
        self._health.take(now, {node: member.report for node, member in members.items() if member.report is not None})
        for group, node in list(self.moving.items()):
            member = members.get(node)
            if member is None or member.state(group) is GroupState.STARTED:
                del self.moving[group]
        candidates = self._candidates()
        self._delays.look(now, candidates, {node: member.incarnation for node, member in members.items()})
        self.placing = self.placing_with(self._situation(candidates), self.targets, self.moving)

    @property
    def health_settles(self) -> bool:
        """The members' scores are not yet those that placement goes by."""
        return self._health.settling

    def placing_with(self, situation: Situation, targets: dict[str, str], moving: dict[str, str]) -> Placing:
        """A round of placement that begins."""
        return Placing(self._layout, situation, targets, moving)

    def situation(self) -> Situation:
        """What decides where groups run, as it is now."""
        return self._situation(self._candidates())

    def _candidates(self) -> dict[str, Candidate]:
        held = {name for member in self._view.members.values() for name in member.groups if member.has(name)}
        candidates = {}
        for node, member in self._view.members.items():
            refused = refusals(node, member.groups.values(), held, self._view.connected.waiting.get(node, ""))
            doubtful = frozenset(report.group for report in member.groups.values() if report.doubtful)
            idle = self._view.resting(node) or self._passed_over(node)
            candidates[node] = Candidate(
                node, idle, refused, self._health.of(node), doubtful, self._health.penalties(node)
            )
        return candidates

    def _situation(self, candidates: dict[str, Candidate]) -> Situation:
        owners = {group.name: owner for group in self._me.spec.groups if (owner := self._holder(group.name))}
        found = Situation(
            candidates, owners, self._draft.pins, self._health.judged, self.failback_closed, self._delays.too_new
        )
        return self._with_maintenance(found) if self._draft.state.parts else found

    def _with_maintenance(self, plain: Situation) -> Situation:
        spec, owners, parts = self._me.spec, plain.owners, self._draft.state.left_alone()
        alone = {group.name: parts[group.name] for group in spec.groups if group.name in parts}
        started = {name for name in alone if is_started(name, self._view.members)}
        return replace(
            plain,
            candidates={
                node: replace(one, refused={**one.refused, **refused_for_maintenance(spec, node, alone, owners)})
                for node, one in plain.candidates.items()
            },
            fixed={name: place_of(spec, name, owners, self.targets.get(name, "")) for name in alone},
            kept=kept_for_maintenance(self._layout.order, alone, owners, started),
        )

    def _passed_over(self, node: str) -> str:
        """Why a member that may run groups is given none for now."""
        if part := self._draft.state.part_of(node):
            return in_maintenance(part)
        if self._view.outdated(node):
            return f"{node} does not run configuration {self._draft.state.config.version} yet"
        if is_overriding(self._draft.state.stamp.epoch) and node != self._me.name:
            return f"{self._me.name} goes on without a quorum, and starts groups on itself alone"
        return ""

    def _holder(self, name: str) -> str:
        """The member that has the group, in whatever state; one that runs it before others.

        Or the one that was just let run it: who takes that back before it is answered has to do so again after that."""
        members, awaited = self._view.members, self._evidence.awaited
        holders = [node for node, member in members.items() if member.has(name) or awaited(node, member, name)]
        started = (node for node in holders if members[node].state(name) is GroupState.STARTED)
        return next(started, holders[0] if holders else "")
