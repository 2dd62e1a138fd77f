"""Keeps the addresses of groups behind the machine's own ones on an interface.

The kernel takes the first IPv4 address as the source of connections. A group's leaves the machine, and they would die
with it: among them the streams of heartbeats. When the machine's own address is renewed, it comes behind the group's.
"""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.guard import addresses
from hamgr.machine import netlink
from hamgr.machine.addresses import Held, IPAddress, Kernel
from hamgr.machine.routes import RTA_PREFSRC

RTPROT_KERNEL = 2
"""Of the routes that come and go with an address (rtnetlink(7))."""


def step_behind(kernel: Kernel, address: IPAddress) -> str:
    """Have a group's address stand behind the machine's own; returns the one before which it stood, if it did.

    It is gone for less than a millisecond, and comes back as it was, with the routes that name it as their source.
    Raises OSError.
    """
    placed = kernel.ordered()
    for position, (held, body) in enumerate(placed):
        if held.address.ip != address:
            continue
        own = _hidden_by(held, _own(kernel, held, placed[:position]), _own(kernel, held, placed[position:]))
        # Where the kernel can't promote the machine's own address, that would have to go for a moment, too: programs
        # that look after it (DHCP clients) would begin anew.
        if own is None or (own.secondary and not addresses.promote(held.index)):
            continue
        routes = [route for route in addresses.read_routes(kernel.ask) if _names(route, address)]
        addresses.take(kernel.ask, held.index, held.address.network.prefixlen, address.packed)
        kernel.ask(netlink.RTM_NEWADDR, netlink.REQUEST | netlink.ACK | netlink.CREATE | netlink.EXCL, body)
        addresses.put_routes_back(kernel.ask, routes)
        return str(own.address.ip)
    return ""


def _own(kernel: Kernel, group: Held, placed: Sequence[tuple[Held, bytes]]) -> list[Held]:
    """The machine's own addresses among them, on the interface of the group's."""
    return [one for one, _ in placed if one.index == group.index and not kernel.is_watched(one.address.ip)]


def _hidden_by(group: Held, earlier: Sequence[Held], later: Sequence[Held]) -> Held | None:
    """The machine's own address that should be the first of the network, or of the interface, and is not."""
    if group.secondary:
        return None
    of_network = [one for one in later if one.secondary and one.address.network == group.address.network]
    of_interface = [one for one in later if not one.secondary and not earlier]
    return next(iter(of_network + of_interface), None)


def _names(route: bytes, address: IPAddress) -> bool:
    """Whether somebody made it with this source."""
    protocol = addresses.RTMSG.unpack_from(route)[5]
    source = netlink.attributes(route, addresses.RTMSG.size).get(RTA_PREFSRC)
    return protocol != RTPROT_KERNEL and source == address.packed
