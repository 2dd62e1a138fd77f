"""The routes of this machine, as the kernel has them now, and what changes them: one view for a whole daemon."""

from __future__ import annotations

import asyncio
import ipaddress
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from hamgr.machine.network import COPY, MAIN, IPAddress, IPNetwork, Route
from hamgr.machine.per_loop import Shared

if TYPE_CHECKING:
    from hamgr.machine.netlink import RawRoute

LOOK_INTERVAL = 0.05
"""Seconds between two looks at tables that go on changing: a router's may have a million routes."""


class Routes(Shared):
    """It reads a table again only after a change, and decodes only the routes that it is asked for."""

    def __init__(self) -> None:
        """Raises OSError when the machine has no sockets left."""
        from hamgr.machine import netlink  # not before the first heartbeat: see `hamgr.machine.loading`

        self._loop = asyncio.get_running_loop()
        self._events = netlink.Netlink(netlink.ROUTE_EVENTS)
        self._asking = netlink.Netlink()
        self._tables: dict[tuple[int, int], dict[int, list[RawRoute]]] = {}
        self._watchers: list[Callable[[], None]] = []
        self._timer: asyncio.TimerHandle | None = None
        self._looked_at = float("-inf")
        self._loop.add_reader(self._events.socket, self._readable)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._loop.remove_reader(self._events.socket)
        self._events.close()
        self._asking.close()

    def to(self, network: IPNetwork, table: int = MAIN) -> list[Route]:
        """The unicast routes to exactly this network. Raises OSError."""
        target = network.network_address.packed if network.prefixlen else b""
        likely = (
            raw for raw in self._table(network.version, table).get(network.prefixlen, ()) if raw.find(target) >= 0
        )
        return [route for route in _decoded(likely, table) if route.to == network]

    def covering(self, address: IPAddress) -> list[Route]:
        """The unicast routes of the main table to all networks that hold the address. Raises OSError."""
        lengths = self._table(address.version, MAIN)
        networks = [ipaddress.ip_network((address.packed, length), strict=False) for length in lengths]
        return [route for network in networks for route in self.to(network)]

    def copies(self, version: int) -> list[Route]:
        """The routes of the main table with the protocol COPY. Raises OSError."""
        everything = (raw for same_length in self._table(version, MAIN).values() for raw in same_length)
        return _decoded((raw for raw in everything if raw.protocol == COPY), MAIN)

    def _table(self, version: int, table: int) -> dict[int, list[RawRoute]]:
        """By the length of their prefix."""
        self._drain()
        if (version, table) not in self._tables:
            found: dict[int, list[RawRoute]] = {}
            for raw in self._asking.routes(version, table):
                found.setdefault(raw.prefixlen, []).append(raw)
            self._tables[version, table] = found
        return self._tables[version, table]

    def add(self, route: Route) -> None:
        """Raises OSError: EEXIST when there is one with its key."""
        self._asking.add_route(route)

    def replace(self, route: Route) -> None:
        """In the place of the one with its key, in one step. Raises OSError."""
        self._asking.replace_route(route)

    def remove(self, route: Route) -> None:
        """Raises OSError: ESRCH when it is gone already."""
        self._asking.remove_route(route)

    def watch(self, changed: Callable[[], None]) -> None:
        """Have `changed` called when any route changed."""
        self._watchers.append(changed)

    def unwatch(self, changed: Callable[[], None]) -> None:
        if changed in self._watchers:
            self._watchers.remove(changed)

    def _drain(self) -> None:
        """Forget what was read, if the kernel tells of a change; it does before who made it goes on."""
        if self._events.events() != []:
            self._tables.clear()

    def _readable(self) -> None:
        self._drain()
        if self._timer is None:
            due = max(self._looked_at + LOOK_INTERVAL, self._loop.time())
            self._timer = self._loop.call_at(due, self._look)

    def _look(self) -> None:
        self._timer = None
        self._looked_at = self._loop.time()
        for changed in list(self._watchers):
            changed()


def _decoded(raws: Iterable[RawRoute], table: int) -> list[Route]:
    routes = (raw.decode_route() for raw in raws)
    return [route for route in routes if route is not None and route.table == table]
