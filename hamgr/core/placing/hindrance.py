"""Whether a node can run a group, and if not, why: the one answer, which everybody gives who is asked.

Placement goes by it, operators' requests are refused with it, and the status explains with it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from hamgr.core.cluster import ClusterSpec, GroupSpec, GroupState
from hamgr.core.cluster_state import Part
from hamgr.core.messages import GroupReport
from hamgr.core.placing.capacity import Room


@dataclass(frozen=True, slots=True)
class Candidate:
    """A member of the view, as far as it matters for what it can run. idle: why it runs no group at all now, "" if it
    may. refused: group -> why that one can't run there now. doubtful: the groups that failed there, and have not been
    seen to work since: it can run them, when no other node can. health: its ping score, as far as it counts now.
    penalties: group -> the points that it lacks for that group alone."""

    name: str
    idle: str = ""
    refused: Mapping[str, str] = field(default_factory=dict)
    health: int = 0
    doubtful: frozenset[str] = frozenset()
    penalties: Mapping[str, int] = field(default_factory=dict)

    def health_for(self, group: str) -> int:
        return self.health - self.penalties.get(group, 0)


def hindrance(
    group: GroupSpec, node: str, candidate: Candidate | None, targets: Mapping[str, str], room: Room | None = None
) -> str:
    """Why this node can't run the group, in a sentence; "" if it can.

    candidate: what is known of the node; None if it is not in the view. targets: where the groups shall run that this
    one looks at; one that is not named there does not matter. room: what is left beside others; None if that does not
    matter.
    """
    if group.nodes and node not in group.nodes:
        return f"{node} is not one of its nodes"
    if candidate is None:
        return f"{node} is not online"
    if candidate.idle:
        return candidate.idle
    if elsewhere := [leader for leader in group.together_with if targets.get(leader, node) != node]:
        return f"it runs with {' and '.join(elsewhere)}, not on {node}"
    if beside := [other for other in group.apart_from if targets.get(other) == node]:
        return f"it never runs beside {' and '.join(beside)} on {node}"
    return candidate.refused.get(group.name, "") or (room.lacks(group, node) if room is not None else "")


def resting(node: str, standby: bool, unfit: str) -> str:
    """Why a node runs no group at all, by what it says of itself; "" if it may."""
    if standby:
        return f"{node} is on standby (hamgr online {node})"
    return f"{node} can't run anything: {unfit}" if unfit else ""


def refusals(node: str, reports: Iterable[GroupReport], held: Collection[str], waiting: str = "") -> dict[str, str]:
    """The groups that can't run on a node now, by what it says of them, with the reason. held: the groups that any node
    has. waiting: why the node is given nothing that runs elsewhere for now.

    What runs there, or is being started, is not moved because something is not ready: the start itself says whether it
    can. And a group that runs nowhere may wait for a node that is about to be ready.
    """
    found = {}
    for report in reports:
        name = report.group
        if report.barred:
            found[name] = f"{name} failed on {node} too often (hamgr cleanup {name} --node {node})"
        elif report.state is not GroupState.STOPPED:
            continue
        elif waiting and name in held:
            found[name] = waiting
        elif report.unready and (name in held or not report.soon):
            found[name] = f"{node} is not ready for it: {report.unready}"
    return found


def in_maintenance(part: Part) -> str:
    """Why hamgr does nothing with this node or group."""
    return f"{part.name} is in maintenance ({part.command('off')})"


def refused_for_maintenance(
    spec: ClusterSpec, node: str, left_alone: Mapping[str, Part], owners: Mapping[str, str]
) -> dict[str, str]:
    """The groups that may not come to this node: those in maintenance, and those to which one that is there would have
    to give way."""
    found = {}
    for name, part in left_alone.items():
        for other in spec.group(name).apart_from if owners.get(name) == node else ():
            if owners.get(other) != node:
                found[other] = f"it never runs beside {name}, and {in_maintenance(part)}"
    return found | {name: in_maintenance(part) for name, part in left_alone.items()}


def kept_for_maintenance(
    order: Sequence[GroupSpec], left_alone: Mapping[str, Part], owners: Mapping[str, str], started: Collection[str]
) -> dict[str, str]:
    """The groups that don't leave their nodes while they run there, with the reason. A group in maintenance needs them
    and can't follow; or they could not start again without it. order: each behind those that it looks at."""
    found: dict[str, str] = {}
    for group in reversed(order) if left_alone else ():
        name, why = group.name, ""
        if name not in owners:
            continue
        if name in left_alone:
            why = f"it is tied to {name}, and {in_maintenance(left_alone[name])}"
        elif down := [one for one in group.after if one in left_alone and one not in started]:
            found[name] = f"it is tied to {down[0]}, and {in_maintenance(left_alone[down[0]])}"
        if why := why or found.get(name, ""):
            found |= dict.fromkeys((*group.together_with, *group.after), why)
    return {name: why for name, why in found.items() if name in owners}
