"""The coordinator of one epoch: the list of its parts, and the few acts that concern several of them.

It is made when a node wins an epoch and thrown away when it loses it; all that must outlive it is in the replicated
cluster state. It speaks to its own node as to any other member.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from hamgr.core.cluster_state import ClusterState, Stamp
from hamgr.core.epochs import is_overriding
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Report
from hamgr.core.peers.membership import Liveness, Membership
from hamgr.core.reign.alarms import Alarms
from hamgr.core.reign.allocation import Allocation
from hamgr.core.reign.approvals import Approvals
from hamgr.core.reign.draft import first_draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.failures import Failures
from hamgr.core.reign.fence_limit import FenceLimit
from hamgr.core.reign.fence_plans import FencePlans, Plan
from hamgr.core.reign.granting import Granting
from hamgr.core.reign.members import MemberRecord
from hamgr.core.reign.orders import Orders
from hamgr.core.reign.rebalancing import Rebalancing
from hamgr.core.reign.stuck import Stuck
from hamgr.core.reign.victims import Victims
from hamgr.core.reign.view import OwnFacts, View
from hamgr.core.reign.watchdogs import Watchdogs


class Coordinator:
    """voters: by whose votes it was elected. alone: it leads by an operator's word alone
    (`hamgr.core.requests.override`), so only this node is given anything to start."""

    def __init__(
        self,
        me: ThisNode,
        outbox: Outbox,
        membership: Membership,
        epoch: int,
        voters: tuple[str, ...],
        inherited: ClusterState,
        stored_by_quorum: Callable[[Stamp], bool],
    ) -> None:
        now = outbox.now
        self._me = me
        self._membership = membership
        self.spec = spec = me.spec
        self.epoch = epoch
        self.voters = voters
        self.alone = is_overriding(epoch)
        self.draft = draft = first_draft(spec, me.name, epoch, inherited)
        if me.only_watches:
            draft.amend(maintenance=True, pushing=False)
        self.fence_plans = plans = FencePlans(spec)
        self.fence_limit = FenceLimit(spec, inherited.shots, now)
        self.failures = Failures(inherited.failures, {group.name for group in spec.groups}, draft.roster)
        self._watchdogs = Watchdogs(spec, draft, now)
        self.view = view = View(me, outbox, membership, draft, plans, self._watchdogs)
        self.members: Mapping[str, MemberRecord] = view.members
        self.evidence = evidence = Evidence(me, membership, draft, view, plans, self._watchdogs, now)
        self.allocation = allocation = Allocation(me, draft, view, evidence)
        self.approvals = Approvals(outbox, spec.groups, inherited.owners, view.members, draft.standing)
        self.stuck = Stuck(me, view, allocation, self.fence_limit)
        self.victims = Victims(me, membership, draft, view, plans, evidence, self.stuck)
        self.rebalancing = Rebalancing(me, outbox, draft, view, evidence, allocation)
        self.alarms = Alarms(me.name, outbox)
        granting = Granting(me, outbox, draft, view, evidence, allocation, self.approvals, stored_by_quorum)
        self.orders = Orders(me, draft, view, evidence, allocation, granting, self.stuck, self.alarms)

    def report(self, node: str, incarnation: int, report: Report) -> bool:
        """A member reported; False if it is none in this life (its report says nothing then)."""
        member = self.members.get(node)
        if member is None or member.incarnation != incarnation or report.epoch != self.epoch:
            return False
        if member.report is not None and report.number < member.report.number:
            return False
        member.take(report)
        self.failures.told(node, report.groups)
        return True

    def fence_confirmed(self, now: float, plan: Plan) -> None:
        self.fence_limit.note(now, plan.node, plan.groups)
        self.view.fenced(plan.node, plan.incarnation)

    def update_view(self, now: float, own: OwnFacts) -> bool:
        """Take in who joined, and drop who is lost. True if that, or any amendment, made a new cluster state."""
        self.view.update(own)
        owners = tuple(sorted(self.approvals.owners.items()))
        self.draft.amend(shots=self.fence_limit.stamped(now), owners=owners, failures=self.failures.stamped())
        before = self.draft.published
        if not self.draft.publish():
            return False
        self.view.stamped(before, self.draft.published)
        self.approvals.stamped(self.draft.published.stamp)
        return True

    def deadlines(self) -> Iterator[float]:
        yield from self.fence_plans.deadlines()
        for peer in self._membership.peers.values():
            if peer.heard:
                continue
            safe = self._watchdogs.safe_at(peer)
            if safe is not None:
                yield safe
            if peer.liveness is Liveness.UNSEEN:
                yield self._me.started_at + self._me.spec.timing.initdead
