"""Who reaches what, by the cables, devices and disks that work."""

from __future__ import annotations

import itertools
from dataclasses import replace

from hamgr.config.model import LinkConfig, PingConfig
from hamgr.faults.damage import Damage
from hamgr.faults.topology import Device, Topology
from hamgr.what_if.present import Present

Part = tuple[str, str | tuple[str, str]]
"""A field of `Damage`, and one thing in it."""

ARBITER: Part = ("arbiter_down", "")


class Hardware:
    """used: the hidden parts that somebody has needed since the strike, whether they worked or not."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.damage = Damage()
        self.used: set[Part] = set()
        self._links_down: frozenset[tuple[str, str]] = frozenset()
        self._ways: dict[tuple[str, str], tuple[str, ...]] = {}

    def inherit(self, present: Present) -> None:
        """What was broken before the strike."""
        self._links_down = present.links_down
        self.suffer(
            Damage(arbiter_down=present.arbiter_down, devices_dead=present.devices_dead, disks_full=present.disks_full)
        )

    def suffer(self, damage: Damage) -> None:
        self.damage |= damage
        self.used.clear()
        self._ways.clear()

    # -- parts whose failure may stay hidden --------------------------------------------------------------------

    def _works(self, field: str, thing: str | tuple[str, str]) -> bool:
        self.used.add((field, thing))
        return thing not in getattr(self.damage, field)

    def has_cable(self, node: str, network: str) -> bool:
        return self._works("cables", (node, network))

    def can_write(self, node: str) -> bool:
        return self._works("disks_full", node)

    def service_works(self, group: str, node: str) -> bool:
        return self._works("services_broken", (group, node))

    def is_wired(self, node: str, device: Device) -> bool:
        """Whether the node has a cable into the device's network."""
        if device.by_name and self.topology.networks:
            return any(self.has_cable(node, network) for network in self.topology.networks)
        return not device.network or self.has_cable(node, device.network)

    def reaches_device(self, node: str, name: str) -> bool:
        device = self.topology.devices[name]
        wired = self.is_wired(node, device)
        return wired and self._joined(self.topology.site_of(node), device.site) and self._works("devices_dead", name)

    def needs_arbiter(self) -> None:
        """Reports to it do not count as a use: while the nodes are a quorum alone, its answers decide nothing."""
        nodes, networks = self.topology.config.spec.names, self.topology.arbiter_networks
        self.used |= {ARBITER, *(("cables", (node, network)) for node in nodes for network in networks)}

    # -- the rest -----------------------------------------------------------------------------------------------

    def has_disk(self, node: str) -> bool:
        return node not in self.damage.disks_lost

    def links_between(self, sender: str, to: str) -> tuple[str, ...]:
        """Those that carry."""
        found = self._ways.get((sender, to))
        if found is None:
            topology = self.topology
            links = topology.config.links if self._joined(topology.site_of(sender), topology.site_of(to)) else ()
            found = tuple(link.name for link in links if self._is_on(sender, link) and self._is_on(to, link))
            self._ways[sender, to] = found
        return found

    def _is_on(self, node: str, link: LinkConfig) -> bool:
        if node not in link.nodes or (node, link.name) in self._links_down:
            return False
        if link.kind == "disk":
            return self.has_disk(node)
        return self.has_cable(node, self.topology.link_networks.get(link.name, link.name))

    def _joined(self, site: str, other: str) -> bool:
        return site == other or self.damage.sites_cut.isdisjoint((site, other))

    def reaches_arbiter(self, node: str) -> bool:
        arbiter = self.topology.config.arbiter
        if arbiter is not None and arbiter.disks:
            return self.has_disk(node)
        return self._has_any(node, self.topology.arbiter_networks)

    def answers(self, ping: PingConfig, node: str) -> bool:
        return self._has_any(node, self.topology.ping_networks[ping.name])

    def _has_any(self, node: str, networks: tuple[str, ...]) -> bool:
        return not networks or any((node, network) not in self.damage.cables for network in networks)

    def dark_networks(self, group: str, node: str) -> set[str]:
        """Where the group's clients can't reach this node."""
        return {one for one in self.topology.group_networks[group] if not self.has_cable(node, one)}


def hidden_parts(topology: Topology, damage: Damage) -> frozenset[Part]:
    """What of the damage shows only when somebody needs it. A run that never does is the same without it."""
    watched = set(topology.link_networks.values())
    watched = watched.union(*topology.group_networks.values(), *topology.ping_networks.values())
    cables = [cable for cable in damage.cables if cable[1] in topology.networks and cable[1] not in watched]
    return frozenset([ARBITER] * damage.arbiter_down).union(
        (field, thing)
        for field in ("cables", "devices_dead", "services_broken", "disks_full")
        for thing in (cables if field == "cables" else getattr(damage, field))
    )


def spare_cables(topology: Topology, present: Present, damage: Damage) -> frozenset[Part]:
    """The dead cables that carry only heartbeats, if all nodes hear the same nodes as they would with them."""
    if any(device.by_name for device in topology.devices.values()):
        return frozenset()  # any cable may be the last way to it
    others = {*topology.arbiter_networks, *(device.network for device in topology.devices.values())}
    others = others.union(*topology.group_networks.values(), *topology.ping_networks.values())
    parts = frozenset(("cables", cable) for cable in damage.cables if cable[1] not in others)

    def heard(broken: Damage) -> list[bool]:
        hardware = Hardware(topology)
        hardware.inherit(present)
        hardware.suffer(broken)
        alive = [name for name in topology.config.spec.names if name not in damage.nodes_off | damage.daemons_dead]
        return [bool(hardware.links_between(*pair)) for pair in itertools.combinations(alive, 2)]

    return parts if parts and heard(damage) == heard(without(damage, parts)) else frozenset()


def without(damage: Damage, parts: frozenset[Part]) -> Damage:
    for field, thing in parts - {ARBITER}:
        damage = replace(damage, **{field: getattr(damage, field) - {thing}})
    return replace(damage, arbiter_down=False) if ARBITER in parts else damage
