"""Why a group runs where it does, or nowhere: in sentences, of what its coordinator decided last."""

from __future__ import annotations

from hamgr.core.cluster import GroupSpec, Placement
from hamgr.core.placing.hindrance import hindrance, in_maintenance
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.coordinator import Coordinator


def why(coordinator: Coordinator, group: GroupSpec) -> tuple[str, ...]:
    """Why it runs, or is to run, on its node, and why not on each of the others."""
    target = coordinator.allocation.targets.get(group.name, "")
    if part := coordinator.draft.state.left_alone().get(group.name):
        return (in_maintenance(part),)
    if not group.enabled:
        return ("enabled = false in the configuration",)
    if not target:
        return coordinator.orders.waits.get(group.name, ())
    # Without a quorum nothing is decided, so the last decision may name members that are lost by now.
    if target not in coordinator.members:
        return (f"it should run on {target}, which is not online now",)
    others = [node for node in candidates_of(coordinator.spec, group) if node != target]
    hindered = {
        node: coordinator.allocation.placing.hindrance(group, node)
        if node in coordinator.members
        else hindrance(group, node, None, {})
        for node in others
    }
    able = [node for node in others if not hindered[node]]
    health = {node: _health(coordinator, group, node) for node in (target, *able)}
    found = [f"{target}: {_for(coordinator, group, target, able, health)}"]
    for node in others:
        found.append(f"not {node}: {hindered[node] or _against(coordinator, group, target, node, health)}")
    return tuple(found)


def _for(coordinator: Coordinator, group: GroupSpec, target: str, able: list[str], health: dict[str, int]) -> str:
    if coordinator.draft.pinned(group.name) == target:
        return "an operator wants it there"
    if group.together_with:
        return f"it runs with {' and '.join(group.together_with)}"
    if not able:
        return "no other node can run it"
    if all(health[node] < health[target] for node in able):
        return f"it has the best health, {health[target]}"
    order = candidates_of(coordinator.spec, group)
    if coordinator.view.owner(group.name) == target and (
        _stays(group)
        or group.name in coordinator.allocation.failback_closed
        or order.index(able[0]) < order.index(target)
    ):
        return "it already runs there"
    if group.placement is Placement.SPREAD:
        return "it has the least to do"
    return "it comes first among the nodes that can run the group"


def _against(coordinator: Coordinator, group: GroupSpec, target: str, node: str, health: dict[str, int]) -> str:
    if coordinator.draft.pinned(group.name) == target:
        return f"an operator wants it on {target}"
    if group.name in coordinator.allocation.placing.situation.candidates[node].doubtful:
        command = f"hamgr cleanup {group.name} --node {node}"
        return f"it failed there, and is tried again only if no other node can run it ({command})"
    if health[node] < health[target]:
        return f"its health is {health[node]}, that of {target} {health[target]}"
    order = candidates_of(coordinator.spec, group)
    if group.placement is Placement.SPREAD and coordinator.view.owner(group.name) == target:
        return "nothing is moved only to balance (hamgr rebalance)"
    if group.placement is Placement.SPREAD:
        return f"it has more to do than {target} had, or was named later"
    if order.index(node) > order.index(target):
        return f"{target} is named before it"
    if node in coordinator.allocation.placing.situation.too_new.get(group.name, ()):
        return f"it must first be fit for {group.failback_delay:g} s without a break (failback_delay)"
    return "automatic failback does not apply now"


def _stays(group: GroupSpec) -> bool:
    return group.placement is Placement.SPREAD or not group.auto_failback


def _health(coordinator: Coordinator, group: GroupSpec, node: str) -> int:
    report = coordinator.members[node].report
    return report.health - dict(report.penalties).get(group.name, 0) if report is not None else 0
