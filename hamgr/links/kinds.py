"""The kinds of links, by the name that the configuration has for them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import TypeAlias

from hamgr.config.model import LinkConfig
from hamgr.links.link import Link, Listener, Local

LinkFactory: TypeAlias = Callable[[LinkConfig, Local, Listener], Link]


def _udp(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.udp import udp_link

    return udp_link(config, local, listener)


def _broadcast(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.broadcast import broadcast_link

    return broadcast_link(config, local, listener)


def _multicast(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.broadcast import multicast_link

    return multicast_link(config, local, listener)


def _grpc(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.stream import StreamLink

    return StreamLink(config, local, listener)


def _serial(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.serial import SerialLink

    return SerialLink(config, local, listener)


def _disk(config: LinkConfig, local: Local, listener: Listener) -> Link:
    from hamgr.links.disk import DiskLink

    return DiskLink(config, local, listener)


LINK_KINDS: Mapping[str, LinkFactory] = MappingProxyType(
    {"udp": _udp, "broadcast": _broadcast, "multicast": _multicast, "serial": _serial, "grpc": _grpc, "disk": _disk}
)
"""Their modules are loaded when they are used."""

SLOW = frozenset({"grpc"})
"""Kinds that load a large library: a heartbeat that can go another way does not wait for it."""


def byte_time(config: LinkConfig) -> float:
    """Seconds that a byte takes; 0 on a network. A serial line sends ten bits for it. A disk counts as 1 kB a poll."""
    return {"serial": 10 / config.baud, "disk": config.poll / 1000}.get(config.kind, 0.0)
