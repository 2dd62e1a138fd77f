"""Adds and removes a group's address so that the machine keeps its other addresses and its routes.

The guard must take the same care when it acts in hamgrd's place, so both use `hamgr.guard.addresses`.
"""

from __future__ import annotations

from hamgr.guard import addresses
from hamgr.machine.addresses import Kernel
from hamgr.machine.network import Extra, Held, IPInterface

RTPROT_KERNEL = 2
"""Of the routes that come and go with an address (rtnetlink(7))."""


def add(kernel: Kernel, index: int, address: IPInterface, extra: Extra) -> None:
    """Raises OSError: EEXIST when the interface has it already."""
    if address.version == 4:
        addresses.promote(index)  # so that it stays when someone removes the primary one
    kernel.add(index, address, extra)


def remove(kernel: Kernel, held: Held) -> list[str]:
    """Returns which others were lost with it, and why. Raises OSError: EADDRNOTAVAIL or ENODEV when it is gone."""
    return addresses.take(kernel.ask, held.index, held.address.network.prefixlen, held.address.packed)


def put_last(kernel: Kernel, held: Held) -> None:
    """Remove it and add it again as it was, with the routes that name it as their source. Raises OSError."""
    from hamgr.machine.netlink import RawRoute  # not before the first heartbeat: see `hamgr.machine.loading`

    address, everything = held.address.ip, map(RawRoute, addresses.read_routes(kernel.ask))
    routes = [route for route in everything if route.protocol != RTPROT_KERNEL and route.has_source(address)]
    remove(kernel, held)
    kernel.restore(held)
    addresses.put_routes_back(kernel.ask, routes)
