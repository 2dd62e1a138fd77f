"""What the coordinator knows of each member of its view, and what it lets it run."""

from __future__ import annotations

from dataclasses import dataclass, field

from hamgr.core.cluster import GroupState
from hamgr.core.cluster_state import Stamp
from hamgr.core.messages import GroupReport, Report


@dataclass(slots=True)
class MemberRecord:
    """A member of the view. number: of the newest order sent to it. run, keep: the groups in that order."""

    incarnation: int
    admitted: Stamp
    report: Report | None = None
    number: int = 0
    run: frozenset[str] = frozenset()
    keep: frozenset[str] = frozenset()
    renew: bool = False
    """It gave up what its order lets it run; it needs a new order, with the rule asked again."""
    groups: dict[str, GroupReport] = field(default_factory=dict)
    stuck: tuple[GroupReport, ...] = ()
    """The groups that can't be stopped there."""
    _stopped: frozenset[str] = frozenset()
    _absent: frozenset[str] = frozenset()

    def take(self, report: Report) -> None:
        """Its newest report."""
        self.report = report
        self.groups = {group.group: group for group in report.groups}
        self.stuck = tuple(group for group in report.groups if group.stuck)
        # Looked up for every group, again and again.
        self._stopped = frozenset(
            group.group for group in report.groups if report.probed and group.state is GroupState.STOPPED
        )

        self._absent = self._stopped.union(group.group for group in self.stuck if group.untouched)

    def named_in(self, stamp: Stamp) -> None:
        """This cluster state names it. The first one that does admits it."""
        if self.admitted == Stamp():
            self.admitted = stamp

    def ordered(self, number: int, grant: Grant) -> None:
        """Its newest order."""
        self.number, self.run, self.keep, self.renew = number, frozenset(grant.run), frozenset(grant.keep), False

    def check_order(self) -> None:
        """If it had the order and yet does not run a group, its lease ran out in between."""
        if self.report is not None and self.report.number >= self.number:
            self.renew = any(self.stopped(group) for group in self.run | self.keep)

    def has(self, group: str) -> bool:
        """It has the group, in whatever state. One that hamgr did not start there, and can't stop, is no group of this
        node: others need not wait for it. (For the takeover rule nobody knows whether it runs there.)"""
        return group not in self._absent

    def may_run(self, group: str) -> bool:
        """It runs there, or did when its stop began. A node that boots stops everything until it hears the others: what
        it only cleans up so did not run there, and a script that can't do that holds nobody up."""
        cleaned = self.state(group) is GroupState.STOPPING and self.groups[group].untouched
        return self.has(group) and not cleaned

    def state(self, group: str) -> GroupState:
        found = self.groups.get(group)
        return GroupState.UNKNOWN if found is None else found.state

    def stopped(self, group: str) -> bool:
        """It said so, by probing or by its own action, in this epoch."""
        return group in self._stopped


@dataclass(slots=True)
class Grant:
    """What the next order to a member will say."""

    run: set[str]
    keep: set[str]

    def holds(self, group: str) -> bool:
        return group in self.run or group in self.keep

    def let_run(self, group: str) -> None:
        self.keep.discard(group)
        self.run.add(group)

    def let_keep(self, group: str) -> None:
        self.keep.add(group)

    def revoke(self, group: str) -> None:
        self.run.discard(group)
        self.keep.discard(group)
