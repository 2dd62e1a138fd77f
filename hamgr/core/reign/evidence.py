"""What the coordinator of an epoch knows of each node, for the takeover rule (`hamgr.core.reign.takeover_rule`)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from hamgr.core.cluster_state import Standing
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Report
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.fence_plans import FencePlans
from hamgr.core.reign.members import MemberRecord
from hamgr.core.reign.takeover_rule import PeerFacts, Verdict, takeover_verdict, waits_for_one
from hamgr.core.reign.view import View
from hamgr.core.reign.watchdogs import Watchdogs


@dataclass(eq=False, repr=False)
class Evidence:
    """The facts for the rule, as of the last decision."""

    _me: ThisNode
    _membership: Membership
    _draft: Draft
    _view: View
    _plans: FencePlans
    _watchdogs: Watchdogs
    _now: float

    def __post_init__(self) -> None:
        self._let_run: dict[tuple[str, int, str], int] = {}
        """(node, its life, group) -> the number of the last order that let it run there. An older report says nothing
        of it."""

    def as_of(self, now: float) -> None:
        """A decision begins."""
        self._now = now

    def let_run(self, node: str, member: MemberRecord, groups: Iterable[str]) -> None:
        """The newest order to this member lets these groups run."""
        for group in groups:
            self._let_run[node, member.incarnation, group] = member.number

    def _facts(self, peer: Peer, group: str) -> PeerFacts:
        member = self._view.members.get(peer.name)
        entry = self._draft.roster[peer.name]
        plan = self._plans.plans.get(peer.name)
        node = self._me.spec.node(peer.name)
        if plan is not None and node.fence_levels > 0:
            fencing = plan.describe(self._now)
        elif node.fence_levels == 0:
            fencing = f"it has no fence device; if you have made sure that it is off: hamgr fence ack {peer.name}"
        else:
            fencing = self._view.connected.held.get(peer.name, "")
        if doubt := self._watchdogs.doubt(peer):
            fencing = f"{fencing or 'it is not known to be off'}; {doubt}"
        return PeerFacts(
            node=peer.name,
            heard=peer.heard,
            in_view=member is not None,
            stopped=member is not None and self.stopped(peer.name, member, group),
            standing=entry.standing,
            roster_incarnation=entry.incarnation,
            heard_incarnation=peer.incarnation,
            watchdog_safe_at=self._watchdogs.safe_at(peer),
            fencing=fencing,
            doubled=self._view.unsure(self._now, peer.name),
            untold=group in entry.untold,
        )

    def stopped(self, node: str, member: MemberRecord, group: str) -> bool:
        report = member.report
        if report is None or not member.stopped(group):
            return False
        held = group in member.run or group in member.keep
        return not held and self._has_answered(node, member, report, group)

    def awaited(self, node: str, member: MemberRecord, group: str) -> bool:
        """It was let run there, and has not said anything since that order."""
        report = member.report
        return group in member.run and report is not None and not self._has_answered(node, member, report, group)

    def _has_answered(self, node: str, member: MemberRecord, report: Report, group: str) -> bool:
        """This report is not older than the order by which the group was let run there last."""
        return report.number >= self._let_run.get((node, member.incarnation, group), 0)

    def verdict(self, group: str, taker: str) -> Verdict:
        facts = [self._facts(peer, group) for peer in self._membership.peers.values() if peer.name != taker]
        if taker != self._me.name:
            own = self._view.members[self._me.name]
            facts.append(
                PeerFacts(
                    node=self._me.name,
                    heard=True,
                    in_view=True,
                    stopped=self.stopped(self._me.name, own, group),
                    standing=Standing.MEMBER,
                    roster_incarnation=self._me.incarnation,
                    heard_incarnation=self._me.incarnation,
                    watchdog_safe_at=None,
                )
            )
        found = takeover_verdict(group, facts, self._now)
        if taker != self._me.name and self._view.unsure(self._now, taker):
            return Verdict(found.held, (*found.missing, waits_for_one(taker)))
        return found

    def unsure(self) -> tuple[str, ...]:
        """Of the nodes that are not in the view: what is awaited until nothing runs there for certain."""
        lost = [
            self._facts(peer, "") for peer in self._membership.peers.values() if peer.name not in self._view.members
        ]
        return takeover_verdict("", lost, self._now).missing

    def standing(self, peer: Peer) -> str | None:
        """The recorded standing that clears this node for every group, if one does."""
        facts = self._facts(peer, "")
        cleared = (Standing.FENCED, Standing.LEFT, Standing.ACKNOWLEDGED)
        return facts.standing.value if facts.standing in cleared and facts.silent_since_record else None

    def lost(self) -> list[str]:
        """The nodes that are no members, and may run something."""
        away = (peer for peer in self._membership.peers.values() if peer.name not in self._view.members)
        return [peer.name for peer in away if self.standing(peer) is None]
