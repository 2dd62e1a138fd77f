"""All that the sandbox learns of the user's cluster. It never sees the user's own configuration."""

from __future__ import annotations

import itertools
import os
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from hamgr.config import known_agents
from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.config.table import did_you_mean, either
from hamgr.core.cluster import ClusterSpec
from hamgr.faults import agents
from hamgr.faults.outcome import Times
from hamgr.faults.topology import DeviceKind, Topology
from hamgr.machine.text import spelled
from hamgr.machine.words import counted
from hamgr.rehearsal import configuration
from hamgr.rehearsal.errors import CannotRehearse
from hamgr.rehearsal.stand_ins import Cast, can_be_real, cast
from hamgr.rehearsal.wiring import Wiring, wiring_of

MOST_RESOURCES = 300
"""Of all groups together: one client asks every address, and each check of a stand-in starts a shell."""


@dataclass(frozen=True, slots=True)
class Device:
    """A fence device that a BMC stands for. seconds: until its victim is off. resets: the victim then boots again."""

    name: str
    node: str
    site: str
    seconds: float
    asks_victim: bool
    needs_disk: bool
    resets: bool


@dataclass(frozen=True, slots=True)
class Plan:
    """arbiter_toml: "" without an arbiter host. casts: by group. boot_time: seconds from a reset until hamgrd starts.
    wires: baud, by serial link. own_disks: those of links and of the arbiter. sites: by node.

    prepare: a shell command that fills the real file systems. moving: directories that a group may mount on the real
    machine. notes: what differs from the real cluster.
    """

    spec: ClusterSpec
    hamgr_toml: str
    arbiter_toml: str
    tls: bool
    wiring: Wiring
    casts: Mapping[str, Cast]
    devices: tuple[Device, ...]
    boot_time: float
    wires: Mapping[str, int]
    own_disks: tuple[str, ...]
    on_shared_disk: frozenset[str]
    sites: Mapping[str, str]
    prepare: str
    moving: frozenset[str]
    notes: tuple[str, ...]

    @property
    def has_real_services(self) -> bool:
        return any(one.real for one in self.casts.values())

    @property
    def needs_root(self) -> bool:
        return self.has_real_services or bool(self.own_disks)


def plan_of(topology: Topology, times: Times, real: Iterable[str] = (), prepare: str = "") -> Plan:
    """times: what is missing takes no time. real: GROUP or GROUP/RESOURCE. Raises CannotRehearse."""
    config = topology.config
    if (count := sum(len(group.resources) for group in config.groups)) > MOST_RESOURCES:
        raise CannotRehearse(f"found {count} resources, allowed at most {MOST_RESOURCES} in a rehearsal")
    chosen = {pair for word in real for pair in _chosen(config, word)}
    if prepare and not chosen:
        raise CannotRehearse("found --prepare without --real, but stand-ins need no data")
    numbers = itertools.count()
    casts = {
        group.name: cast(
            group,
            {resource for owner, resource in chosen if owner == group.name},
            (times.start.get(group.name, 0.0), times.stop.get(group.name, 0.0)),
            numbers.__next__,
        )
        for group in config.groups
    }
    wiring = wiring_of(topology)
    fence_times = {name: times.fence.get(name, 0.0) for name in wiring.bmcs}
    arbiter = config.arbiter
    disks = [configuration.disk_of(link) for link in config.links if link.kind == "disk"]
    return Plan(
        spec=config.spec,
        hamgr_toml=configuration.hamgr_toml(config, wiring, casts, fence_times),
        arbiter_toml=configuration.arbiter_toml(config) if arbiter and not arbiter.disks else "",
        tls=config.tls is not None,
        wiring=wiring,
        casts=casts,
        devices=tuple(
            _device(topology, one, fence_times[one.name]) for one in config.fence_devices if one.name in wiring.bmcs
        ),
        boot_time=times.boot or 0.0,
        wires={link.name: link.baud for link in config.links if link.kind == "serial"},
        own_disks=(*disks, *[configuration.ARBITERS_DISK] * bool(arbiter and arbiter.disks)),
        on_shared_disk=topology.on_shared_disk,
        sites={node: topology.site_of(node) for node in config.spec.names},
        prepare=prepare,
        moving=frozenset(_directories(config)),
        notes=(*(note for one in casts.values() for note in one.notes), *_notes(config, wiring)),
    )


def _device(topology: Topology, device: FenceDeviceConfig, seconds: float) -> Device:
    place, agent = topology.devices[device.name], known_agents.name(device)
    return Device(
        device.name,
        device.node,
        place.site,
        seconds * agents.SWITCHED,
        asks_victim=place.kind is DeviceKind.ASKS_VICTIM,
        needs_disk=agent in agents.DISK_AGENTS,
        resets=agent in agents.RESETS,
    )


def _chosen(config: Config, word: str) -> list[tuple[str, str]]:
    choices: dict[str, list[tuple[str, str]]] = {}
    for group in config.groups:
        for resource in filter(can_be_real, group.resources):
            for name in (group.name, f"{group.name}/{resource.name}"):
                choices.setdefault(name, []).append((group.name, resource.name))
    if not choices:
        raise CannotRehearse(f"--real: found {word!r}, but no group has a service or a file system")
    if (name := spelled(word, choices)) not in choices:
        raise CannotRehearse(f"--real: found {word!r}, allowed {either(choices)}{did_you_mean(word, choices)}")
    return choices[name]


def _directories(config: Config) -> Iterator[str]:
    """Scripts and agents mount too, so each path among the options counts."""
    for resource in (resource for group in config.groups for resource in group.resources):
        for value in resource.options.values():
            words = value.values() if isinstance(value, dict) else value if isinstance(value, list) else [value]
            yield from (os.path.normpath(word) for word in words if isinstance(word, str) and word.startswith("/"))


def _notes(config: Config, wiring: Wiring) -> Iterator[str]:
    for device in config.fence_devices:
        agent = known_agents.name(device)
        if device.name in wiring.bmcs:
            text = f"a simulated BMC at {wiring.bmcs[device.name][0]}"
        elif agent in agents.LIARS:
            text = "reports success and switches nothing, as yours does"
        else:
            text = "switches nothing, as yours does"
        yield f"fence.{device.name} ({agent}): {text}"
    for link in config.links:
        if link.devices:
            yield f"link.{link.name}: {'a simulated cable' if link.kind == 'serial' else 'a disk in memory'}"
    if config.arbiter is not None:
        yield f"arbiter: {'a disk in memory' if config.arbiter.disks else 'a new hamgr-arbiter at its address'}"
    if config.watchdogs:
        yield f"{counted(len(config.watchdogs), 'watchdog')}: simulated"
    yield from (f"health.{check.name}: a stand-in that always passes" for check in config.health_checks)
    yield from (f"alert.{alert.name}: left out" for alert in config.alerts)
    yield from (f"route.{name}: left out" for name in dict.fromkeys(route.name for route in config.routes))
