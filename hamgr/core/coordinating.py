"""A node as coordinator: in which order it decides, and when it gives up."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.core.fence_runs import FenceRuns
from hamgr.core.following import Following
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.batching import Rounds
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Order
from hamgr.core.peers.mesh import Mesh
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.replication import Replication
from hamgr.core.requests.arbiter_change import ArbiterChange
from hamgr.core.requests.handovers import Handovers
from hamgr.core.requests.maintenance import Maintenance
from hamgr.core.requests.moves import Moves
from hamgr.core.requests.part_maintenance import PartMaintenance
from hamgr.core.requests.pushing import Pushing
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.support import Support
from hamgr.core.votes.voters import Voters


@dataclass(eq=False, repr=False)
class Coordinating:
    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _own_groups: OwnGroups
    _mesh: Mesh
    _leadership: Leadership
    _support: Support
    _leases: Leases
    _following: Following
    _replication: Replication
    _fence_runs: FenceRuns
    _handovers: Handovers
    _moves: Moves
    _arbiter_change: ArbiterChange
    _maintenance: Maintenance
    _parts: PartMaintenance
    _pushing: Pushing
    _voters: Voters

    def __post_init__(self) -> None:
        self._decisions = Rounds(len(self._me.spec.groups))
        self._failback_closed: frozenset[str] = frozenset()
        self._resigned_for: set[str] = set()
        """Groups that can't be stopped here, for which we let another node be coordinator."""

    def close_failback(self, groups: frozenset[str]) -> None:
        self._failback_closed = groups
        self._agenda.decide_anew()

    def pulse(self, now: float) -> None:
        """Once a keepalive: repeat what was not answered yet. The heartbeat goes before any long decision."""
        self._decisions.make_way(now)
        if (coordinator := self._leadership.coordinator) is not None:
            self._replication.repeat(coordinator)
            self._send_orders(coordinator.orders.to_repeat())
            coordinator.alarms.waits(coordinator.orders.waits)
            self._agenda.decide_anew()

    def deadlines(self, now: float) -> list[float]:
        if (coordinator := self._leadership.coordinator) is None:
            return []
        return [self._decisions.due, *(deadline for deadline in coordinator.deadlines() if deadline > now)]

    def decide(self, now: float) -> bool:
        """Let the coordinator decide, if we are it and something changed; True if that changed something again."""
        coordinator = self._leadership.coordinator
        if coordinator is None:
            return False
        due = now >= self._decisions.due or any(now >= due for due in coordinator.fence_plans.deadlines())
        if not self._agenda.decides and not due:
            return False
        may_decide = self._decisions.may_begin(now)
        self._agenda.decided()
        self._replication.renew(coordinator)
        if coordinator.members[self._me.name].report is None:
            self._agenda.report_soon()
            return self._following.must_report(now)
        if not self._support.authority() or now >= self._leases.until:
            return self._agenda.decides or self._following.must_report(now)
        self._handovers.settle()
        if not coordinator.alone:
            self._decide_together(now, coordinator)
        if self._leadership.coordinator is not coordinator:
            return True
        coordinator.victims.choose(now, self._own_groups.load)
        self._fence_runs.run(now, coordinator)
        coordinator.allocation.close_failback(self._failback_closed)
        if may_decide:
            self._decisions.begun(now)
            if not self._maintenance.ends(coordinator):
                self._send_orders(coordinator.orders.decide(now))
            self._moves.settle(coordinator)
            if coordinator.approvals.unsaid:
                self._agenda.decide_anew()
        return self._agenda.decides or self._following.must_report(now)

    def _decide_together(self, now: float, coordinator: Coordinator) -> None:
        """What only a quorum decides."""
        coordinator.draft.settle(self._support.stored_by_quorum)
        self._arbiter_change.settle(coordinator)
        if coordinator.view.spare(self._support.known_to_quorum):
            self._agenda.decide_anew()
        self._maintenance.settle(now)
        if self._leadership.coordinator is coordinator:
            self._parts.settle(now, coordinator)
        if self._leadership.coordinator is not coordinator:
            return
        self._pushing.settle(now, coordinator)
        self._voters.settle(now, coordinator)
        if not coordinator.draft.state.maintenance:
            self._give_way(now, coordinator)

    def _send_orders(self, orders: Mapping[str, Order]) -> None:
        for node, order in orders.items():
            if node == self._me.name:
                self._following.obey(self._outbox.now, self._me.name, order)
            else:
                self._outbox.send(node, order)

    def _give_way(self, now: float, coordinator: Coordinator) -> None:
        """See who goes on if not all hear each other. Those who do better without us get a coordinator of their own."""
        count = self._support.electorate.count
        better = coordinator.view.choose_connected(now, self._mesh, count, self._support.enough, self._own_groups.load)
        if not better:
            return
        self._mesh.yield_to(better)
        names = ", ".join(name for name in self._me.spec.names if name in better)
        text = f"{self._me.name} resigns as coordinator: {names} all hear each other, and it does not hear them all"
        self._outbox.tell(Kind.NODE_OUTSIDE, text, self._me.name)
        self._leadership.resign(now, self._me.spec.timing.deadtime)

    def resign_if_stuck(self, now: float) -> None:
        """A node that can't stop a group is fenced, if that helps. If we are that node, another one must be coordinator
        for it; if nobody takes our place, we go on."""
        name, coordinator = self._me.name, self._leadership.coordinator
        costs = set(coordinator.stuck.costs(name) if coordinator is not None and self._support.authority() else ())
        if costs - self._resigned_for:
            names = ", ".join(sorted(costs))
            text = f"{name} resigns as coordinator: it can't stop {names}, so another node must fence it"
            self._outbox.tell(Kind.WARNING, text, name)
            self._resigned_for |= costs
            self._leadership.resign(now, self._me.spec.timing.deadtime)
        if self._resigned_for:
            self._resigned_for &= set(self._own_groups.stop_failed)
