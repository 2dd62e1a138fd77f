"""How long to watch after a fault: until nothing more can follow from it, and no longer.

The status of the nodes only says when to stop watching. What happened is measured without it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hamgr.core.cluster import ClusterSpec, GroupState
from hamgr.core.status import FenceStatus, Status
from hamgr.faults.damage import Damage
from hamgr.faults.outcome import Outcome
from hamgr.faults.services import KERNEL_KINDS, noticed_after
from hamgr.faults.topology import Topology

SHORTEST_CALM = 0.5
MARGIN = 1.5
"""Of a foretold outage: so much of it passes before a group counts as down for good."""


@dataclass(frozen=True, slots=True)
class Patience:
    """Seconds. From the fault on, the watch takes at least `least`; `if_down` while a group is down; `for_watchdog`
    while a quorum misses a node besides; and at most `most`. Nothing may have changed for `calm`, or for `calm_down`
    while a group is down."""

    least: float
    if_down: float
    for_watchdog: float
    most: float
    calm: float
    calm_down: float


def patience_for(topology: Topology, damage: Damage, foretold: Outcome) -> Patience:
    config, spec = topology.config, topology.config.spec
    timing = spec.timing
    calm = max(SHORTEST_CALM, 2 * timing.keepalive + timing.settle)
    silent = damage.nodes_off or damage.daemons_dead or damage.cables or damage.sites_cut or damage.disks_lost
    least = calm + (timing.deadtime if silent or damage.arbiter_down else 0.0)
    cut = {network for _, network in damage.cables}
    unhealthy = [one.deadtime + one.interval for one in config.pings if cut & {*topology.ping_networks[one.name]}]
    unhealthy += [0.0 for networks in topology.group_networks.values() if cut & {*networks}]
    least = max([least, *(seconds + spec.health_delay + calm for seconds in unhealthy)])

    hit = {*damage.services_died, *(group for group, _ in damage.services_broken)}
    hit |= topology.on_shared_disk if damage.disks_lost else set()
    resources = [one for group in config.groups if group.name in hit for one in group.resources]
    checks = [noticed_after(one) for one in resources if one.kind not in KERNEL_KINDS]
    delays = [*checks, *(group.takeover_delay for group in spec.groups), spec.last_man_standing or 0.0]
    if_down = max([least + max(delays), *(MARGIN * (one.outage or 0.0) + calm for one in foretold.groups)])

    watchdogs = [node.watchdog_timeout for node in spec.nodes if node.watchdog_timeout is not None]
    stops = sum(group.stop_timeout for group in spec.groups)
    reset = 2 * timing.lease + stops + max(watchdogs) + spec.watchdog_margin if watchdogs and silent else 0.0
    fencing = sum(device.attempts * device.timeout + device.delay for device in config.fence_devices)
    most = if_down + reset + fencing + spec.takeover_delay + spec.fence_delay + recovery_time(spec)
    return Patience(least, if_down, least + reset, most, calm, calm + timing.deadtime)


def recovery_time(spec: ClusterSpec) -> float:
    """Seconds within which a cluster without a fault runs all its groups, also on a busy machine."""
    moves = max((group.start_timeout + group.stop_timeout for group in spec.groups), default=0.0)
    return 30.0 + spec.timing.initdead + 2 * spec.timing.lease + spec.health_delay + moves


def is_at_work(spec: ClusterSpec, status: Status) -> bool:
    """Whether this node is about to change something by itself."""
    own = {group.states.get(status.node) for group in status.groups}
    if own & {GroupState.STARTING.value, GroupState.STOPPING.value}:
        return True
    if GroupState.STARTED.value in own and 0 < status.lease_left < spec.timing.lease - spec.timing.deadtime:
        return True
    return any(_is_first_round(spec, fence) for fence in status.fences)


def misses_a_node(status: Status) -> bool:
    """Whether it could take over, if it knew that a node is off."""
    return status.quorate and any(node.state not in ("self", "online", "fenced") for node in status.nodes)


def _is_first_round(spec: ClusterSpec, fence: FenceStatus) -> bool:
    """Faults last, so a second round over all levels ends as the first did."""
    finished = fence.attempts - (fence.outcome == "running")
    return fence.outcome not in ("confirmed", "asked", "limited") and finished < spec.node(fence.node).fence_levels


def what_is_missing(spec: ClusterSpec, statuses: Mapping[str, Status]) -> str:
    """Why the nodes are not one cluster at rest, with all their links; "" if they are."""
    for name in spec.names:
        status = statuses.get(name)
        if status is None:
            return f"hamgrd on {name} does not answer"
        if not status.quorate or not status.coordinator or status.role == "learning":
            return f"{name} has no quorum"
        if spec.arbiter and not (status.arbiter.connected and status.arbiter.voter):
            return f"{name} has no vote of the arbiter"
        for node in status.nodes:
            if node.state not in ("self", "online") or node.standby or node.unfit:
                return f"{name} sees {node.name} as {node.unfit or ('standby' if node.standby else node.state)}"
            if down := [link.link for link in node.links if not link.up]:
                return f"{name} does not hear {node.name} on {down[0]}"
        if is_at_work(spec, status) or any(one.target not in ("", one.owner) for one in status.groups):
            return f"{name} still starts, stops or fences something"
    return ""
