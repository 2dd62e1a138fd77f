"""`hamgr rebalance` at the coordinator: which moves there are, and the one that is under way.

A move is no pin: an operator who wants the nodes to be even does not say that the group shall stay there whatever
comes. It is known to this coordinator alone; if that is lost in the middle, the group is placed as after any loss, and
what was moved before stays. One move at a time, and only while nothing else is on its way.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.effects import Kind
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.placing.balance import Move, is_movable, moves
from hamgr.core.placing.hindrance import hindrance, in_maintenance
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.allocation import Allocation
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.view import View


@dataclass(eq=False, repr=False)
class Rebalancing:
    _me: ThisNode
    _outbox: Outbox
    _draft: Draft
    _view: View
    _evidence: Evidence
    _allocation: Allocation

    def moves(self, scope: Collection[str]) -> Iterator[Move]:
        """scope: the groups that an operator named; none for all but those that he wants where they are."""
        pinned = [group.name for group in self._me.spec.groups if self._draft.pinned(group.name)]
        wanted = scope or [group.name for group in self._me.spec.groups if group.name not in pinned]
        placed = {group: node for group, node in self._allocation.targets.items() if node in self._view.members}
        able = {group.name: self._able(group) for group in self._me.spec.groups}
        return moves(self._me.spec, placed, able, set(wanted).difference(self._allocation.placing.situation.kept))

    def _able(self, group: GroupSpec) -> list[str]:
        """Who can run it, whatever runs beside it; of a spread group, those of the best health: elsewhere it would not
        stay."""
        placed = self._allocation.placing.situation.candidates
        members = {name: found for name, found in placed.items() if name in self._view.members}
        able = [
            name for name in candidates_of(self._me.spec, group) if not hindrance(group, name, members.get(name), {})
        ]
        best = max((members[name].health_for(group.name) for name in able), default=0)
        return [name for name in able if not is_movable(group) or members[name].health_for(group.name) == best]

    def fixed(self, scope: Collection[str]) -> Iterator[str]:
        """Why groups are not moved though they are named, or by all rights would be: in sentences."""
        alone = {name: in_maintenance(part) for name, part in self._draft.state.left_alone().items()}
        stays = {**self._allocation.placing.situation.kept, **alone}
        for group in self._me.spec.groups:
            wanted = self._draft.pinned(group.name)
            if group.name in stays and (group.name in scope or (is_movable(group) and not scope)):
                yield f"{group.name} stays: {stays[group.name]}"
            elif group.name not in scope and wanted and is_movable(group) and not scope:
                yield f"{group.name} stays: an operator wants it on {wanted} (hamgr rebalance {group.name})"
            elif group.name in scope and group.together_with:
                yield f"{group.name} goes where {' and '.join(group.together_with)} goes: name that group"
            elif group.name in scope and not is_movable(group):
                yield f"{group.name} stays: its placement is not spread (hamgr takeover {group.name} --node NODE)"

    def hindrance(self) -> str:
        """Why nothing is moved now; "" if it may be."""
        if self._draft.state.maintenance:
            return "in maintenance nothing is moved: hamgr maintenance off"
        if silent := self._view.silent():
            return f"{silent[0]} has not reported yet"
        if self._allocation.health_settles:
            return "the health of the nodes has changed just now"
        if unsure := self._evidence.unsure():
            return "; ".join(unsure)
        alone = self._draft.state.left_alone()
        for group in (one for one in self._me.spec.groups if one.name not in alone):
            target = self._allocation.targets.get(group.name, "")
            there = self._view.members.get(target)
            if target and (there is None or there.state(group.name) is not GroupState.STARTED):
                return f"{group.name} is to run on {target}, and is not started there yet"
            for name, member in self._view.members.items():
                if name != target and member.state(group.name) is not GroupState.STOPPED:
                    return f"{group.name} is {member.state(group.name).value} on {name}"
        return ""

    def move(self, scope: Collection[str], group: str, node: str) -> tuple[bool, str]:
        """Begin with the next move, which must be that of this group to this node ("": whatever it is)."""
        if busy := self.hindrance():
            return False, f"the cluster is still busy: {busy}"
        found = next(self.moves(scope), None)
        if found is None:
            return (not group), "there is nothing to move"
        if group and (found.group, found.target) != (group, node):
            return False, f"the plan has changed, and another move comes first ({found}): run the command again"
        self._draft.unpin({found.group})
        self._allocation.move(found.group, found.target)
        self._outbox.tell(Kind.REBALANCE, f"rebalancing: {found}", found.target, found.group)
        return True, f"{found.group} moves from {found.source} to {found.target}"
