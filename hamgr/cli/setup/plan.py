"""The answers for a new cluster, and the commented hamgr.toml that they give."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import tomlkit

from hamgr.config.durations import show
from hamgr.config.model import DEFAULT_LINK_PORT, FenceDeviceConfig

LINKS = ("lan", "cable")
KEY = "cluster.key"
INITDEAD = 120.0
"""Seconds. Servers that get their power back together finish booting minutes apart."""


@dataclass(slots=True)
class Plan:
    """nodes: name -> its addresses, in the order of LINKS. interface: only if no network contains the address."""

    directory: Path
    cluster: str
    nodes: dict[str, list[str]]
    deadtime: float = 3.0
    group: str = ""
    address: str = ""
    interface: str = ""
    services: list[str] = field(default_factory=list)
    devices: list[FenceDeviceConfig] = field(default_factory=list)
    arbiters: list[str] = field(default_factory=list)

    def text(self) -> bytes:
        parts = (self._cluster, self._arbiter, self._nodes, self._devices, self._group)
        return "".join(f"{line}\n" for part in parts for line in part()).encode()

    def _cluster(self) -> Iterator[str]:
        yield "# Created by `hamgr setup`. Every node has the same file."
        yield "# To change it, edit it on one node and run `hamgr config push` there."
        yield f"\n[cluster]\nname = {_value(self.cluster)}"
        yield "# This secret authenticates the heartbeats."
        yield f"key_file = {_value(str(self.directory / KEY))}"
        yield '# A fenced node stays off. With "reboot", hamgr switches it on again.\nfence_action = "off"'
        yield "\n[timing]\n# A node that is silent on all links for this long is dead."
        yield f'deadtime = "{show(self.deadtime)}"'
        yield "# After a start, the nodes wait this long before they fence a node that they never heard."
        yield f'initdead = "{show(max(INITDEAD, 3 * self.deadtime))}"'

    def _arbiter(self) -> Iterator[str]:
        if not self.arbiters:
            return
        yield "\n# When the nodes lose each other, the arbiter chooses the side that goes on.\n[arbiter]"
        yield f"addresses = {_value(self.arbiters)}" if self.arbiters[1:] else f"address = {_value(self.arbiters[0])}"
        yield "# Each node has its own certificate in this file. Do not copy it."
        yield f"identity = {_value(str(self.directory / 'arbiter.identity'))}"
        yield "# This node wins when both sides are equal."
        yield f"tie_breaker = {_value(next(iter(self.nodes)))}"

    def _nodes(self) -> Iterator[str]:
        links = LINKS[: max(map(len, self.nodes.values()))]
        yield f"\n# Heartbeats use every link, on UDP port {DEFAULT_LINK_PORT}."
        yield "\n\n".join(f'[link.{link}]\nkind = "udp"' for link in links)
        for name, addresses in self.nodes.items():
            yield f"\n[node.{tomlkit.key(name).as_string()}]"
            yield f"address = {_table(dict(zip(links, addresses, strict=True)))}"

    def _devices(self) -> Iterator[str]:
        for device in self.devices:
            yield f"\n[fence.{device.name}]\n# This node must be off before another node takes over from it."
            yield f"node = {_value(device.node)}\nagent = {_value(device.agent)}"
            if device.attempts == 1:
                yield "attempts = 1"
            if device.options:
                yield f"options = {_table(device.options)}"

    def _group(self) -> Iterator[str]:
        if not self.group:
            return
        yield f"\n[group.{self.group}]\n# A group runs on one node at a time. Its resources start in this order."
        yield "# It prefers the first node of this file. With true, it moves back when that node returns."
        yield "auto_failback = true"
        resource = f"\n[[group.{self.group}.resource]]"
        if self.address:
            yield f'{resource}\nkind = "vip"\naddress = {_value(self.address)}'
        if self.interface:
            yield f"interface = {_value(self.interface)}"
        for unit in self.services:
            yield f'{resource}\nkind = "systemd"\nunit = {_value(unit)}'


def _value(value: str | list[str]) -> str:
    return tomlkit.item(value).as_string()


def _table(values: Mapping[str, str]) -> str:
    return "{ " + ", ".join(f"{tomlkit.key(name).as_string()} = {_value(one)}" for name, one in values.items()) + " }"
