"""What some faults break, part by part. The simulator and the lab each apply this same value."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, fields

from hamgr.config.model import PowerConfig
from hamgr.faults.catalogue import Fault, Verb
from hamgr.faults.topology import DeviceKind, Topology


@dataclass(frozen=True, slots=True)
class Damage:
    """cables: (node, network or serial link) without a carrier; a dead switch takes all its cables. sites_cut: their
    nodes and devices reach no other site, but still the arbiter and the clients. services_broken: (group, node).
    """

    nodes_off: frozenset[str] = frozenset()
    daemons_dead: frozenset[str] = frozenset()
    cables: frozenset[tuple[str, str]] = frozenset()
    sites_cut: frozenset[str] = frozenset()
    arbiter_down: bool = False
    devices_dead: frozenset[str] = frozenset()
    services_died: frozenset[str] = frozenset()
    services_broken: frozenset[tuple[str, str]] = frozenset()
    disks_full: frozenset[str] = frozenset()
    disks_lost: frozenset[str] = frozenset()
    standby: frozenset[str] = frozenset()

    def __or__(self, other: Damage) -> Damage:
        return Damage(*(getattr(self, one.name) | getattr(other, one.name) for one in fields(self)))


def damage_of(topology: Topology, faults: Iterable[Fault]) -> Damage:
    """Something that hangs on several power feeds works until all of them have failed."""
    faults = tuple(faults)

    def hit(verb: Verb) -> frozenset[str]:
        return frozenset(fault.words[0] for fault in faults if fault.verb is verb)

    def pairs(verb: Verb) -> frozenset[tuple[str, str]]:
        return frozenset((fault.words[0], fault.words[1]) for fault in faults if fault.verb is verb)

    def feeds(has: Callable[[PowerConfig], bool]) -> set[str]:
        return {name for name, feed in topology.feeds.items() if has(feed)}

    def fed(kind: str, name: str) -> set[str]:
        return feeds(lambda feed: name in getattr(feed, kind))

    def dark(own: set[str]) -> bool:
        return bool(own) and own <= hit(Verb.POWER_FAIL)

    nodes, lost = topology.config.spec.names, hit(Verb.SITE_LOST)
    unpowered = {node for node in nodes if dark(fed("nodes", node)) or topology.site_of(node) in lost}
    off = hit(Verb.POWER_OFF) | unpowered
    switches = hit(Verb.SWITCH_OFF) | {one for one in topology.switches if dark(fed("switches", one))}
    cables = {(node, name) for name, one in topology.networks.items() if one.switch in switches for node in nodes}
    devices = {
        name
        for name, one in topology.devices.items()
        if dark(fed("devices", name))
        or one.site in lost
        or (one.kind is DeviceKind.ON_BOARD and one.node in unpowered and not fed("devices", name))
        or (one.kind is DeviceKind.ASKS_VICTIM and (one.node in off or (one.node, one.network) in pairs(Verb.CUT)))
    }
    return Damage(
        nodes_off=off,
        daemons_dead=hit(Verb.KILL) - off,
        cables=pairs(Verb.CUT) | cables,
        sites_cut=hit(Verb.SITE_CUT),
        arbiter_down=Fault(Verb.ARBITER_DOWN) in faults or dark(feeds(lambda feed: feed.arbiter)),
        devices_dead=hit(Verb.FENCE_FAILS) | devices,
        services_died=hit(Verb.SERVICE_DIES),
        services_broken=pairs(Verb.SERVICE_BROKEN),
        disks_full=hit(Verb.DISK_FULL) - off,
        disks_lost=hit(Verb.DISK_LOST) - off,
        standby=hit(Verb.STANDBY) - off,
    )
