"""This machine's name and addresses, which give the questions their defaults."""

from __future__ import annotations

import ipaddress
import socket
from collections.abc import Iterable
from contextlib import closing

from hamgr.machine.netlink import Netlink
from hamgr.machine.network import Held, IPInterface


def own_name(names: Iterable[str]) -> str:
    """Which of these nodes hamgrd would be on this machine; "" for none."""
    known, host = {name.lower(): name for name in names}, socket.gethostname().lower()
    return known.get(host) or known.get(host.partition(".")[0], "")


def own_addresses() -> dict[IPInterface, str]:
    """Address -> interface, without those that no other machine can use. IPv4 comes first."""
    with closing(Netlink()) as kernel:
        held = [one for message in kernel.addresses() if isinstance(one := message.decode(), Held) and one.usable]
    return {
        one.address: socket.if_indextoname(one.index)
        for one in sorted(held, key=lambda one: (one.address.version, one.secondary, one.index))
        if not one.address.ip.is_loopback and not (one.address.version == 6 and one.address.is_link_local)
    }


def is_own(address: str) -> bool:
    """A trial bind would not do: load balancers set ip_nonlocal_bind."""
    return ipaddress.ip_address(address.partition("%")[0]) in [one.ip for one in own_addresses()]


def interface_near(address: str) -> str:
    """The interface whose network contains the address; "" for none."""
    wanted = ipaddress.ip_interface(address).ip
    return next((name for one, name in own_addresses().items() if wanted in one.network), "")


def source_towards(address: str) -> str:
    """The address from which this machine would reach that one; "" without a route. Nothing is sent (udp(7))."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.connect((address, 9))
            return str(probe.getsockname()[0])
    except OSError:
        return ""


def address_of(host: str, beside: str) -> str:
    """The host's address by /etc/hosts or DNS, in the network of this address of ours; "" for none."""
    try:
        found = socket.getaddrinfo(host, None, socket.AF_INET6 if ":" in beside else socket.AF_INET)
    except OSError:
        return ""
    addresses = (str(one[4][0]) for one in found)
    return next((one for one in addresses if interface_near(one) == interface_near(beside)), "")
