"""A network interface as a heartbeat link sees it. It stands apart from `network.py`, which loads later."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypeAlias

IFF_UP, IFF_BROADCAST, IFF_LOOPBACK, IFF_LOWER_UP = 0x1, 0x2, 0x8, 0x10000


@dataclass(frozen=True, slots=True)
class Interface:
    """A card with its usable addresses, as a heartbeat link needs it. addresses: IPv4 and IPv6, without the prefix, as
    `ipaddress` writes them. broadcast: that of its first IPv4 address, which is the machine's own, since those of
    groups stand behind it (`hamgr.resources.address.precedence`); "" without one."""

    name: str
    index: int
    carrier: bool
    addresses: frozenset[str] = frozenset()
    broadcast: str = ""


Interfaces: TypeAlias = Mapping[str, Interface]
"""By name."""
