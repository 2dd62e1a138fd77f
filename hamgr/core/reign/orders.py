"""The orders of a coordinator: which groups each member may run. They are numbered, and repeated until obeyed."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster import GroupState
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Order
from hamgr.core.reign.alarms import Alarms
from hamgr.core.reign.allocation import Allocation
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.granting import Granting
from hamgr.core.reign.left_alone import waits_of
from hamgr.core.reign.members import Grant, MemberRecord
from hamgr.core.reign.stuck import Stuck
from hamgr.core.reign.view import View

SETTLED = frozenset({GroupState.STARTED, GroupState.STOPPED, GroupState.STOP_FAILED})


@dataclass(eq=False, repr=False)
class Orders:
    """waits: group -> what it waits for, in sentences."""

    _me: ThisNode
    _draft: Draft
    _view: View
    _evidence: Evidence
    _allocation: Allocation
    _granting: Granting
    _stuck: Stuck
    _alarms: Alarms

    def __post_init__(self) -> None:
        self.waits: dict[str, tuple[str, ...]] = {}
        self._number = 0

    def decide(self, now: float) -> dict[str, Order]:
        """Place every group. Returns the new orders that the takeover rule allows now, by member."""
        self._evidence.as_of(now)
        groups, members = self._me.spec.groups, self._view.members
        if silent := self._view.silent():
            # Whoever has not reported may be running anything: nothing is started, and nothing is taken from anybody.
            for name in (group.name for group in groups):
                self.waits[name] = tuple(f"waits for {node} to report the state of {name}" for node in silent)
            return {}
        self._allocation.begin_round(now)
        if self._draft.state.maintenance:
            return self._leave_alone()
        alone = self._draft.state.left_alone()
        self._alarms.split_brain((group for group in groups if group.name not in alone), members)
        self._granting.begin_round()
        grants = {node: Grant(set(member.run), set(member.keep)) for node, member in members.items()}
        for group in self._allocation.placing.turns():
            if part := alone.get(group.name):
                self._granting.leave_alone(group, grants)
                self.waits[group.name] = waits_of(group.name, part, self._draft.state, members)
            else:
                self.waits[group.name] = self._granting.decide(now, group, grants)
        self.waits.update(self._stuck.waits())
        return {node: self._give(node, grant) for node, grant in grants.items() if _is_news(members[node], grant)}

    def _leave_alone(self) -> dict[str, Order]:
        """Maintenance: whoever has something keeps it, and nobody is given anything."""
        names = [group.name for group in self._me.spec.groups]
        for name in names:
            owner = self._view.owner(name)
            self._allocation.placing.settle(name, owner)
            self.waits[name] = () if owner else ("waits for the end of the maintenance: hamgr maintenance off",)
        return {
            node: self._give(node, Grant(set(), {name for name in names if not member.stopped(name)}))
            for node, member in self._view.members.items()
            if not member.number
        }

    def _give(self, node: str, grant: Grant) -> Order:
        member = self._view.members[node]
        # What may only go on there until now may be started from now on, though it has stopped meanwhile.
        new = (grant.run - member.run) | (grant.keep - member.run - member.keep)
        self._number += 1
        member.ordered(self._number, grant)
        self._evidence.let_run(node, member, new)
        return self._order(node, member)

    def _order(self, node: str, member: MemberRecord) -> Order:
        stamp = self._draft.published.stamp
        run, keep = tuple(sorted(member.run)), tuple(sorted(member.keep))
        return Order(stamp.epoch, stamp.view, member.number, run, keep, self._granting.cleared.get(node, ""))

    def to_repeat(self) -> dict[str, Order]:
        """Once a keepalive: the orders of the members whose reports don't show yet that they were carried out."""
        found = {}
        for node, member in self._view.members.items():
            if not member.number:
                continue
            if not self._draft.state.maintenance:
                member.check_order()
            unanswered = member.report is None or member.report.number < member.number
            if unanswered or any(member.state(group.name) not in SETTLED for group in self._me.spec.groups):
                found[node] = self._order(node, member)
        return found


def _is_news(member: MemberRecord, grant: Grant) -> bool:
    return not member.number or member.renew or grant.run != member.run or grant.keep != member.keep
