"""Where one group shall run, and whether it may be let run there now: its part in the orders of the coordinator."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.cluster_state import Stamp
from hamgr.core.effects import Announce, Effect, Kind
from hamgr.core.reign.group_ties import followers, is_started, still_run, to_be_stopped
from hamgr.core.reign.members import Grant
from hamgr.core.reign.reasons import nobody

if TYPE_CHECKING:
    from hamgr.core.reign.coordinator import Coordinator


class Granting:
    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._groups = {group.name: group for group in coordinator.spec.groups}
        self._followers = followers(coordinator.spec.groups)
        self._asked_release: set[tuple[str, str]] = set()

    def decide(
        self,
        group: GroupSpec,
        grants: Mapping[str, Grant],
        stored_by_quorum: Callable[[Stamp], bool],
        out: list[Effect],
    ) -> None:
        coordinator = self._coordinator
        name = group.name
        holders = [node for node, member in coordinator.members.items() if member.has(name)]
        placing = coordinator.placing
        pin = coordinator.pinned(name)
        target = placing.choose(group)
        if coordinator.rebalancing.under_way.get(name) == target:
            pin = target
        if group.asks and not group.together_with:
            owner, able = placing.situation.owners.get(name, ""), placing.able(group)
            target = coordinator.approvals.may_go(coordinator.evidence.now, group, owner, pin, target, able, out)
        placing.settle(name, target)
        first = to_be_stopped(group, self._groups, coordinator.members, coordinator.targets)
        needed = still_run(self._followers[name], coordinator.members)
        for node, grant in grants.items():
            member = coordinator.members[node]
            runs = node in holders and grant.holds(name)
            gave_up = member.renew and member.stopped(name)
            if node == target and not gave_up and not (first and runs):
                continue
            if runs and needed and not gave_up:
                continue  # what was started after it is stopped before it
            if runs and target and not (node == target and gave_up):
                self._ask_release(name, node, target, out)
            grant.run.discard(name)
            grant.keep.discard(name)
        if not target:
            questions = coordinator.approvals.questions
            coordinator.waits[name] = (questions[name],) if name in questions else nobody(coordinator, group)
            return
        if first:
            coordinator.waits[name] = tuple(f"waits for {leader} to move" for leader in first)
            return
        member = coordinator.members[target]
        if name in grants[target].run:
            coordinator.waits[name] = ()
            return
        if target in holders and not member.number:
            # It runs there already, another coordinator let it: that may go on without asking the rule.
            grants[target].keep.add(name)
        if holders and holders != [target]:
            for node in holders:
                if node != target:
                    self._ask_release(name, node, target, out)
        if member.admitted == Stamp() or not stored_by_quorum(member.admitted):
            coordinator.waits[name] = (f"waits until a quorum has stored the view with {target}",)
            return
        if target in coordinator.connected.waiting and name not in grants[target].keep:
            coordinator.waits[name] = (f"waits for {target}: {coordinator.connected.waiting[target]}",)
            return
        leaders = [leader for leader in group.after if not is_started(leader, coordinator.members)]
        if leaders and name not in grants[target].keep:
            coordinator.waits[name] = tuple(f"waits for {leader} to be started" for leader in leaders)
            return
        if group.needs:
            occupied = grants[target].run | grants[target].keep | self._there(target)
            if lacks := coordinator.placing.room.lacks(group, target, occupied):
                coordinator.waits[name] = () if name in grants[target].keep else (f"waits for room: {lacks}",)
                return
        verdict = coordinator.evidence.verdict(name, target)
        if not verdict.allowed:
            coordinator.waits[name] = () if name in grants[target].keep else verdict.missing
            return
        if group.asks and not coordinator.approvals.may_start(
            name, target, lambda at: self._stored_by_all(at, stored_by_quorum)
        ):
            coordinator.waits[name] = (f"waits until all members have stored that {name} runs on {target}",)
            return
        coordinator.waits[name] = ()
        for node, _clause in verdict.held:
            if (name, node) in self._asked_release:
                self._asked_release.discard((name, node))
                text = f"{node} has released {name} for {target}"
                out.append(Announce(Kind.IP_REQUEST_RESP, text, node, name))
        grants[target].keep.discard(name)
        grants[target].run.add(name)

    def _stored_by_all(self, stamp: Stamp, stored_by_quorum: Callable[[Stamp], bool]) -> bool:
        """By every member, and a quorum. (In a two_node cluster each node is one alone.)"""
        return stored_by_quorum(stamp) and all(
            stored >= stamp for _name, _reset, stored in self._coordinator.said_of_disks()
        )

    def has(self, name: str) -> str:
        """The member that has the group, in whatever state; one that runs it before others.

        Or the one that was just let run it: who takes that back before it is answered has to do so again after that."""
        coordinator = self._coordinator
        evidence, members = coordinator.evidence, coordinator.members
        holders = [node for node, member in members.items() if member.has(name) or evidence.awaited(node, member, name)]
        started = (node for node in holders if members[node].state(name) is GroupState.STARTED)
        return next(started, holders[0] if holders else "")

    def _there(self, node: str) -> set[str]:
        """The groups that take up room there now, be it only until they have stopped."""
        coordinator = self._coordinator
        member = coordinator.members[node]
        return {
            group.name
            for group in coordinator.spec.groups
            if not coordinator.evidence.stopped(node, member, group.name)
        }

    def _ask_release(self, group: str, node: str, target: str, out: list[Effect]) -> None:
        runs = self._coordinator.members[node].state(group) not in (GroupState.UNKNOWN, GroupState.STOPPED)
        if runs and (group, node) not in self._asked_release:
            self._asked_release.add((group, node))
            out.append(Announce(Kind.IP_REQUEST, f"{node} is asked to release {group} for {target}", node, group))
