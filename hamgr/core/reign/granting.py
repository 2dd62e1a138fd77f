"""Where one group shall run, and whether it may be let run there now: its part in the orders of the coordinator."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.cluster_state import Stamp
from hamgr.core.effects import Kind
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.allocation import Allocation
from hamgr.core.reign.approvals import Approvals
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.group_ties import followers, is_started, still_run, to_be_stopped
from hamgr.core.reign.members import Grant
from hamgr.core.reign.view import View


@dataclass(eq=False, repr=False)
class Granting:
    _me: ThisNode
    _outbox: Outbox
    _draft: Draft
    _view: View
    _evidence: Evidence
    _allocation: Allocation
    _approvals: Approvals
    _stored_by_quorum: Callable[[Stamp], bool]

    def __post_init__(self) -> None:
        self._groups = {group.name: group for group in self._me.spec.groups}
        self._followers = followers(self._me.spec.groups)
        self._asked_release: set[tuple[str, str]] = set()
        self._known: dict[Stamp, bool] = {}
        """Whether a quorum has stored this state: counted once a round, and not for each group."""
        self.cleared: dict[str, str] = {}
        """Node -> the clauses by which it was last let run a group, as in `Order`."""

    def begin_round(self) -> None:
        self._known.clear()

    def decide(self, now: float, group: GroupSpec, grants: Mapping[str, Grant]) -> tuple[str, ...]:
        """Give the group its node, take it from the others, and let it run if it may. Returns what it waits for."""
        name, members = group.name, self._view.members
        target = self._place(now, group)
        first = to_be_stopped(group, self._groups, members, self._allocation.targets)
        self._revoke(name, target, first, grants)
        if not target:
            return self._why_nowhere(group)
        if first:
            return tuple(f"waits for {leader} to move" for leader in first)
        grant = grants[target]
        if name in grant.run:
            return ()
        if members[target].has(name) and not members[target].number:
            # It runs there already, another coordinator let it: that may go on without asking the rule.
            grant.let_keep(name)
        for node, member in members.items():
            if node != target and member.has(name):
                self._ask_release(name, node, target)
        return self._not_yet(group, target, grant) or self._let_run(group, target, grant)

    def leave_alone(self, group: GroupSpec, grants: Mapping[str, Grant]) -> None:
        """The group is in maintenance: whoever has it keeps it, and nobody gets it."""
        name, placing = group.name, self._allocation.placing
        placing.settle(name, placing.choose(group))
        self._approvals.drop_question(name)
        for node, grant in grants.items():
            member = self._view.members[node]
            if not self._evidence.awaited(node, member, name):
                grant.revoke(name)
                if member.has(name):
                    grant.let_keep(name)

    def _place(self, now: float, group: GroupSpec) -> str:
        name, placing = group.name, self._allocation.placing
        target = placing.choose(group)
        if group.asks and not group.together_with:
            pin = target if self._allocation.moving.get(name) == target else self._draft.pinned(name)
            owner = placing.situation.owners.get(name, "")
            target = self._approvals.may_go(now, group, owner, pin, target, placing.able(group))
        placing.settle(name, target)
        return target

    def _revoke(self, name: str, target: str, first: Collection[str], grants: Mapping[str, Grant]) -> None:
        """Take the group from those who shall not run it now. first: the groups before it that move."""
        fixed = self._allocation.placing.situation.fixed  # they won't stop, so it is no use waiting for them
        needed = still_run((one for one in self._followers[name] if one not in fixed), self._view.members)
        for node, grant in grants.items():
            member = self._view.members[node]
            runs = member.has(name) and grant.holds(name)
            gave_up = member.renew and member.stopped(name)
            if node == target and not gave_up and not (first and runs):
                continue
            if runs and needed and not gave_up:
                continue  # what was started after it is stopped before it
            if runs and target and not (node == target and gave_up):
                self._ask_release(name, node, target)
            grant.revoke(name)

    def _why_nowhere(self, group: GroupSpec) -> tuple[str, ...]:
        if group.name in self._approvals.questions:
            return (self._approvals.questions[group.name],)
        if not group.enabled:
            return ()
        reasons = (self._allocation.placing.why_not(group, node) for node in candidates_of(self._me.spec, group))
        return (f"no node can run {group.name}: " + "; ".join(reasons),)

    def _not_yet(self, group: GroupSpec, target: str, grant: Grant) -> tuple[str, ...]:
        """What must come before the takeover rule is asked."""
        members, waiting = self._view.members, self._view.connected.waiting
        admitted = members[target].admitted
        if admitted not in self._known:
            self._known[admitted] = admitted != Stamp() and self._stored_by_quorum(admitted)
        if not self._known[admitted]:
            return (f"waits until a quorum has stored the view with {target}",)
        if group.name in grant.keep:
            return ()
        if target in waiting:
            return (f"waits for {target}: {waiting[target]}",)
        return tuple(f"waits for {leader} to be started" for leader in group.after if not is_started(leader, members))

    def _let_run(self, group: GroupSpec, target: str, grant: Grant) -> tuple[str, ...]:
        """If there is room, and the takeover rule allows it. A group that goes on running there waits for neither."""
        name = group.name
        if group.needs:
            occupied = grant.run | grant.keep | self._there(target)
            if lacks := self._allocation.placing.room.lacks(group, target, occupied):
                return () if name in grant.keep else (f"waits for room: {lacks}",)
        verdict = self._evidence.verdict(name, target)
        if not verdict.allowed:
            return () if name in grant.keep else verdict.missing
        if group.asks and not self._approvals.may_start(name, target, self._stored_by_all):
            return (f"waits until all members have stored that {name} runs on {target}",)
        for node, _clause in verdict.held:
            if (name, node) in self._asked_release:
                self._asked_release.discard((name, node))
                self._outbox.tell(Kind.IP_REQUEST_RESP, f"{node} has released {name} for {target}", node, name)
        self.cleared[target] = " ".join(f"{node}:{clause}" for node, clause in verdict.held)
        grant.let_run(name)
        return ()

    def _stored_by_all(self, stamp: Stamp) -> bool:
        """By every member, and a quorum. (In a two_node cluster each node is one alone.)"""
        return self._stored_by_quorum(stamp) and all(
            stored >= stamp for _name, _reset, stored in self._view.said_of_disks()
        )

    def _there(self, node: str) -> set[str]:
        """The groups that take up room there now, be it only until they have stopped."""
        member = self._view.members[node]
        return {group.name for group in self._me.spec.groups if not self._evidence.stopped(node, member, group.name)}

    def _ask_release(self, group: str, node: str, target: str) -> None:
        runs = self._view.members[node].state(group) not in (GroupState.UNKNOWN, GroupState.STOPPED)
        if runs and (group, node) not in self._asked_release:
            self._asked_release.add((group, node))
            text = f"{node} is asked to release {group} for {target}"
            cause, why = self._why_leaves(self._groups[group], node, target)
            self._outbox.tell(Kind.IP_REQUEST, text, node, group, target=target, cause=cause, why=why)

    def _why_leaves(self, group: GroupSpec, node: str, target: str) -> tuple[str, str]:
        """For people: a word, and a sentence."""
        name, placing = group.name, self._allocation.placing
        if node == target:
            return "tied", f"it is started after {' and '.join(group.after)}, which must move"
        if hindrance := placing.hindrance(group, node):
            return "hindrance", hindrance
        if self._draft.pinned(name) == target:
            return "operator", f"an operator wants it on {target}"
        if self._allocation.moving.get(name) == target:
            return "rebalance", "an operator asked for a better balance"
        candidates = placing.situation.candidates
        here, there = (candidates[one].health_for(name) if one in candidates else 0 for one in (node, target))
        if here < there:
            return "health", f"the health of {node} was {here}, and that of {target} was {there}"
        order = candidates_of(self._me.spec, group)
        if group.auto_failback and target in order and order.index(target) < order.index(node):
            return "failback", f"it prefers {target}, and {target} could run it again (auto_failback)"
        return "placement", f"the coordinator placed it on {target}"
