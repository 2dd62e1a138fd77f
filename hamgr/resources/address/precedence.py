"""Keeps the addresses of groups behind the machine's own ones on an interface.

The kernel takes the first IPv4 address as the source of connections. A group's leaves the machine, and they would die
with it: among them the streams of heartbeats. When the machine's own address is renewed, it comes behind the group's.
"""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.guard import addresses
from hamgr.machine.addresses import Kernel
from hamgr.machine.network import Held, IPAddress
from hamgr.resources.address import changes


def step_behind(kernel: Kernel, address: IPAddress) -> str:
    """Have a group's address stand behind the machine's own; returns the one before which it stood, if it did.

    It is gone for less than a millisecond, and comes back as it was, with the routes that name it as their source.
    Raises OSError.
    """
    if all(held.secondary for held in kernel.held(address)):
        return ""
    placed = kernel.ordered()
    for position, held in enumerate(placed):
        if held.address.ip != address:
            continue
        own = _hidden_by(held, _own(kernel, held, placed[:position]), _own(kernel, held, placed[position:]))
        # Where the kernel can't promote the machine's own address, that would have to go for a moment, too: programs
        # that look after it (DHCP clients) would begin anew.
        if own is None or (own.secondary and not addresses.promote(held.index)):
            continue
        changes.put_last(kernel, held)
        return str(own.address.ip)
    return ""


def _own(kernel: Kernel, group: Held, placed: Sequence[Held]) -> list[Held]:
    """The machine's own addresses among them, on the interface of the group's."""
    return [one for one in placed if one.index == group.index and not kernel.is_watched(one.address.ip)]


def _hidden_by(group: Held, earlier: Sequence[Held], later: Sequence[Held]) -> Held | None:
    """The machine's own address that should be the first of the network, or of the interface, and is not."""
    if group.secondary:
        return None
    of_network = [one for one in later if one.secondary and one.address.network == group.address.network]
    of_interface = [one for one in later if not one.secondary and not earlier]
    return next(iter(of_network + of_interface), None)
