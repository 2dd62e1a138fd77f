"""The network of this machine as values: cards, addresses and routes.

Resources may be built before the first heartbeat, so this file does not import pyroute2.
"""

from __future__ import annotations

import dataclasses
import ipaddress
from dataclasses import dataclass, field
from typing import TypeAlias

IPAddress: TypeAlias = ipaddress.IPv4Address | ipaddress.IPv6Address
IPInterface: TypeAlias = ipaddress.IPv4Interface | ipaddress.IPv6Interface
IPNetwork: TypeAlias = ipaddress.IPv4Network | ipaddress.IPv6Network

IFA_F_SECONDARY, IFA_F_NODAD, IFA_F_DADFAILED, IFA_F_TENTATIVE = 0x01, 0x02, 0x08, 0x40

MAIN = 254
IPV6_METRIC = 1024
"""What the kernel makes of an IPv6 route without a metric."""

OURS, COPY = 104, 105
"""Protocols (rtnetlink(7), rtm_protocol), by which we know our own: routes that were asked for, and halves of others'
routes with another source address."""


@dataclass(frozen=True, slots=True)
class Card:
    """A network interface. carrier: it is up, and something is at the other end of the cable. macs: its hardware
    address, and the one that it was made with (a slave of a bond has another's)."""

    index: int
    name: str
    up: bool
    carrier: bool
    loopback: bool = False
    mac: bytes = b""
    macs: frozenset[bytes] = frozenset()


@dataclass(frozen=True, slots=True)
class Held:
    """An address on an interface. One interface can have it under several prefixes. raw: the kernel's own message
    about it; with that it can be added again exactly as it was."""

    index: int
    address: IPInterface
    flags: int = 0
    broadcast: str = ""
    raw: bytes = field(default=b"", compare=False, repr=False)

    @property
    def usable(self) -> bool:
        """An IPv6 address is not before it has passed duplicate address detection (RFC 4862, 5.4)."""
        return not self.flags & (IFA_F_DADFAILED | IFA_F_TENTATIVE)

    @property
    def key(self) -> tuple[int, IPInterface]:
        return self.index, self.address

    @property
    def secondary(self) -> bool:
        """It is not the first of its network (IPv4)."""
        return bool(self.flags & IFA_F_SECONDARY)


@dataclass(frozen=True, slots=True)
class Extra:
    """What an address can be added with. deprecated: not chosen as the source of connections (RFC 4862, 5.5.4)."""

    broadcast: ipaddress.IPv4Address | None = None
    label: str = ""
    flags: int = 0
    deprecated: bool = False


@dataclass(frozen=True, slots=True)
class Route:
    """index: of the interface; 0 when the kernel shall find it, or when it goes over several. more: what else the
    kernel told of it."""

    to: IPNetwork
    via: IPAddress | None = None
    index: int = 0
    source: IPAddress | None = None
    metric: int = 0
    table: int = MAIN
    protocol: int = OURS
    onlink: bool = False
    more: tuple[tuple[str, bytes], ...] = ()

    @property
    def key(self) -> tuple[IPNetwork, int]:
        """What the routes of a table are told apart by."""
        return self.to, self.metric

    def same(self, other: Route) -> bool:
        """They lead to the same place by the same way."""
        return dataclasses.replace(self, protocol=0, onlink=False, more=()) == dataclasses.replace(
            other, protocol=0, onlink=False, more=()
        )
