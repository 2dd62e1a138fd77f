"""The state in which the faults find the cluster."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from hamgr.config.model import Config
from hamgr.core.cluster import GroupState
from hamgr.core.status import Status
from hamgr.machine.words import GONE, HEARD, PRESENT, counted

FEW_OWNERS = 6

_RUNNING = (GroupState.STARTED, GroupState.STARTING)


@dataclass(frozen=True, slots=True)
class Present:
    """What is left out is well, and is as hamgr would choose it after a common start of all nodes.

    owners, holds: group -> node. gone: nodes that are known to be off. silent: nodes that are not heard, and not known
    to be off. barred: (group, node), after too many failures. links_down: (node, link). health: node -> the points
    that it lacks. maintenances: "cluster", "network", "node NAME" or "group NAME".
    """

    coordinator: str = ""
    owners: Mapping[str, str] = field(default_factory=dict)
    holds: Mapping[str, str] = field(default_factory=dict)
    gone: frozenset[str] = frozenset()
    silent: frozenset[str] = frozenset()
    standby: frozenset[str] = frozenset()
    barred: frozenset[tuple[str, str]] = frozenset()
    links_down: frozenset[tuple[str, str]] = frozenset()
    arbiter_down: bool = False
    devices_dead: frozenset[str] = frozenset()
    disks_full: frozenset[str] = frozenset()
    health: Mapping[str, int] = field(default_factory=dict)
    maintenances: tuple[str, ...] = ()


ALL_WELL = Present()


def present_of(status: Status, config: Config) -> Present:
    """What the status says of the nodes, groups, links and devices that this configuration has, too."""
    spec = config.spec
    nodes = [node for node in status.nodes if node.name in spec.names]
    here = {node.name for node in nodes if node.state in PRESENT}
    names = {group.name for group in spec.groups if group.enabled}
    groups = [group for group in status.groups if group.name in names]
    # Of other nodes, a node that is not the coordinator knows only the coordinator's reasons.
    reasons = " ".join(f" {reason}" for group in groups for reason in (*group.why, *group.waits))
    failing = {fence.node for fence in status.fences if fence.detail and fence.outcome in ("failed", "running")}
    bad = {device.name for device in status.devices if not device.good}
    scores = {node.name: node.health for node in nodes if node.name in here and node.health is not None}
    parts = {*(f"node {name}" for name in spec.names), *(f"group {name}" for name in names)}
    whole = ["network" if status.network_maintenance else "cluster"] * status.maintenance
    return Present(
        coordinator=status.coordinator if status.coordinator in here else "",
        owners={one.name: one.owner for one in groups if one.owner in here and one.state in _RUNNING},
        holds={one.name: one.held for one in groups if one.held in here},
        gone=frozenset(node.name for node in nodes if node.state in GONE),
        silent=frozenset(node.name for node in nodes if node.state not in (*PRESENT, *GONE)),
        standby=frozenset(one.name for one in nodes if one.standby or f" {one.name} is on standby" in reasons),
        barred=frozenset(
            (one.name, failure.node)
            for one in groups
            for failure in one.failures
            if failure.node in here and f" {one.name} failed on {failure.node} too often" in reasons
        ),
        links_down=frozenset(_links_down(status, config)),
        arbiter_down=spec.arbiter and status.arbiter.configured and not status.arbiter.connected,
        devices_dead=frozenset(one.name for one in config.fence_devices if one.name in bad or one.node in failing),
        disks_full=frozenset(node.name for node in nodes if "No space left" in node.unfit),
        health={
            name: full_health(config) - score
            for name, score in scores.items()
            if scores.keys() == here and score < full_health(config)
        },
        maintenances=(*(one for one in status.maintenances if one in parts), *whole),
    )


def full_health(config: Config) -> int:
    checks = [check for check in config.health_checks if not check.groups]
    return sum(ping.weight for ping in config.pings) + sum(check.weight for check in checks)


def _links_down(status: Status, config: Config) -> Iterator[tuple[str, str]]:
    """A link that is down to all others is down at the node that tells it."""
    heard = [node for node in status.nodes if node.state in HEARD]
    for name in config.spec.link_names:
        ends = {node.name: link for node in heard for link in node.links if link.link == name}
        down = [peer for peer, link in ends.items() if not link.up]
        is_own = any(link.detail for link in ends.values()) or 1 < len(down) == len(ends)
        yield from ((node, name) for node in ([status.node] if is_own else down) if node in config.spec.names)


def in_sentences(present: Present) -> list[str]:
    """What differs from a cluster that is well, and where the groups run."""
    found = [f"{group} runs on {node}" for group, node in present.owners.items()][:FEW_OWNERS]
    if len(present.owners) > FEW_OWNERS:
        found.append(f"{len(present.owners) - FEW_OWNERS} more groups run")
    found += [f"{group} is held on {node}" for group, node in present.holds.items()]
    found += [f"{node} is off" for node in sorted(present.gone)]
    found += [f"{node} is not heard" for node in sorted(present.silent)]
    found += [f"{node} is on standby" for node in sorted(present.standby)]
    found += [f"{group} has failed on {node} too often" for group, node in sorted(present.barred)]
    found += [f"the link {link} of {node} is down" for node, link in sorted(present.links_down)]
    found += ["the arbiter does not answer"] * present.arbiter_down
    found += [f"the fence device {device} fails" for device in sorted(present.devices_dead)]
    found += [f"the state directory of {node} is full" for node in sorted(present.disks_full)]
    found += [f"{node} lacks {counted(points, 'health point')}" for node, points in present.health.items()]
    return found + [f"{'' if ' ' in one else 'the '}{one} is in maintenance" for one in present.maintenances]
