"""Where each group should run: a function of what the coordinator knows, and of nothing else."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from hamgr.core.cluster import ClusterSpec, GroupSpec, Placement
from hamgr.core.placing.capacity import Bundle, Lightness, Room, in_turn
from hamgr.core.placing.hindrance import Candidate, hindrance


def candidates_of(spec: ClusterSpec, group: GroupSpec) -> tuple[str, ...]:
    return group.nodes or spec.names


@dataclass(frozen=True, slots=True)
class Layout:
    """What the configuration says of all groups together. order: each behind those that it looks at. together: those
    that run together with each. scarce: some of them need room."""

    spec: ClusterSpec
    order: Sequence[GroupSpec]
    together: Mapping[str, Bundle]
    scarce: bool


@dataclass(frozen=True, slots=True)
class Situation:
    """What decides where groups run, as it is at one moment. candidates: the members of the view.

    owners: group -> the member that has it, in whatever state. pins: group -> where an operator wants it. judged: False
    while the members' health may still change; until then a group stays where it is. failback_closed: the groups that
    don't go home now. too_new: group -> the nodes to which it does not go home yet. fixed: group in maintenance ->
    its place, "" for none. kept: group -> why it does not leave its owner.
    """

    candidates: Mapping[str, Candidate]
    owners: Mapping[str, str]
    pins: Mapping[str, str]
    judged: bool = True
    failback_closed: frozenset[str] = frozenset()
    too_new: Mapping[str, frozenset[str]] = field(default_factory=dict)
    fixed: Mapping[str, str] = field(default_factory=dict)
    kept: Mapping[str, str] = field(default_factory=dict)


class Placing:
    """One round: the groups get their nodes one after the other, each with regard to those before it.

    targets: group -> the node that it got in this round, or else in the last one; "" for none. moving: group -> the
    node to which it is being moved for the sake of balance. Both are written to.
    """

    def __init__(
        self, layout: Layout, situation: Situation, targets: dict[str, str], moving: dict[str, str] | None = None
    ) -> None:
        self._layout = layout
        self.situation = situation
        self.targets = targets
        self._moving = {} if moving is None else moving
        self.room = Room(layout.spec, situation.owners, layout.together)
        for group, node in situation.fixed.items():
            self.room.place(group, node)  # first, since it gives way to nobody

    def turns(self) -> Iterator[GroupSpec]:
        """The groups, in the order in which they are to be placed."""
        layout = self._layout
        yield from in_turn(layout.order, self.situation.owners) if layout.scarce else layout.order

    def settle(self, group: str, node: str) -> None:
        """The group gets this node, or none."""
        self.targets[group] = node
        if group not in self.situation.fixed:
            self.room.place(group, node)

    def hindrance(self, group: GroupSpec, node: str) -> str:
        """Why this node can't run the group beside those that are placed; "" if it can."""
        situation = self.situation
        kept = situation.kept.get(group.name, "") if node != situation.owners.get(group.name) else ""
        return hindrance(group, node, situation.candidates.get(node), self.targets, self.room) or kept

    def why_not(self, group: GroupSpec, node: str) -> str:
        """Why a node that did not get the group did not."""
        return self.hindrance(group, node) or f"{node} is kept for others"

    def able(self, group: GroupSpec) -> list[str]:
        """The nodes that can run it, best first."""
        return [node for node in candidates_of(self._layout.spec, group) if not self.hindrance(group, node)]

    def choose(self, group: GroupSpec) -> str:
        """The best node for it, "" for none; another one than where it is only if there is room."""
        if group.name in self.situation.fixed:
            return self.situation.fixed[group.name]
        if not group.enabled:
            return ""
        able = self.able(group)
        name = group.name
        if moving := self._moving.get(name):
            # As if it were there already, if that is as good a place as it was when the move was asked for.
            if self._best(group, able, moving, next(self.room.choices(group))) == moving:
                return moving
            del self._moving[name]
        owner = self.situation.owners.get(name, "")
        for roomy in self.room.choices(group) if self._layout.scarce else (able,):
            if target := self._best(group, able, owner, roomy):
                return target
        return ""

    def _best(self, group: GroupSpec, able: Sequence[str], owner: str, roomy: Collection[str]) -> str:
        """Of the able nodes that have room.

        In this order: an operator's pin, since he knows more than a ping does; then a node on which the group has not
        failed, so that none that works is interrupted for another try; then, of the nodes with the best health, the
        best preferred one if the group goes home, the one that has it, the best preferred one. The node that has the
        group may have a health that is worse by the group's stickiness. A spread group stays, also where it was to go
        in the last round; else it goes where there is least to do.
        """
        situation, name = self.situation, group.name
        able = [node for node in able if node in roomy]
        if not able:
            return ""
        if (pin := situation.pins.get(name)) in able:
            return pin
        if owner in able and not situation.judged:
            return owner
        able = [node for node in able if node == owner or name not in situation.candidates[node].doubtful] or able
        health = {node: situation.candidates[node].health_for(name) for node in able}
        best = max(health.values())
        able = [node for node in able if health[node] + (group.stickiness if node == owner else 0) >= best]
        if group.placement is Placement.SPREAD:
            for stays in (owner, self.targets.get(name, "")):
                if stays in able:
                    return stays
            lightness: dict[str, Lightness] = {node: self.room.lightness(group, node) for node in able}
            return min(able, key=lambda node: lightness[node])
        too_new, bound_for = situation.too_new.get(name, ()), self.targets.get(name, "")
        if not owner and able[0] in too_new and bound_for in able and bound_for not in too_new:
            return bound_for  # it has no owner between its stop and its start, but the delay still holds
        return self._going_home(group, able, owner) if owner in able else able[0]

    def _going_home(self, group: GroupSpec, able: Sequence[str], owner: str) -> str:
        """Where a group goes that could stay with its owner."""
        if not group.auto_failback or group.name in self.situation.failback_closed:
            return owner
        too_new = self.situation.too_new.get(group.name, ())
        return next(node for node in able if node == owner or node not in too_new)
