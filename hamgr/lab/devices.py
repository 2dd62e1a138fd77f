"""Makes the lab's network devices with pyroute2's messages: bridges, cables and their addresses."""

from __future__ import annotations

import contextlib
import ipaddress
import socket
from collections.abc import Iterator, Mapping

from pyroute2 import netns
from pyroute2.netlink.rtnl import RTM_DELLINK, RTM_NEWLINK
from pyroute2.netlink.rtnl.ifinfmsg import ifinfmsg

from hamgr.lab.namespaces import LabError
from hamgr.lab.plan import Port
from hamgr.machine.interface import IFF_UP
from hamgr.machine.netlink import NEW, Netlink, encode
from hamgr.machine.network import IFA_F_NODAD, Extra

_ADDR_GEN_MODE_NONE = 1


class Devices:
    """Of the network namespace in which it is made and used. What the kernel refuses raises LabError."""

    def __init__(self) -> None:
        self._kernel = Netlink()

    def close(self) -> None:
        self._kernel.close()

    def add_bridge(self, name: str, mac: str) -> None:
        # No spanning tree and no snooping: a port forwards at once, and neighbour discovery isn't filtered.
        settings = _nested(IFLA_BR_FORWARD_DELAY=0, IFLA_BR_STP_STATE=0, IFLA_BR_MCAST_SNOOPING=0)
        self._add(name, "bridge", settings, {"IFLA_ADDRESS": mac})

    def add_cable(self, port: Port, pid: int) -> None:
        """From the bridge of the port's network to a new card in the machine of this process."""
        card = _nested(IFLA_IFNAME=port.interface, IFLA_ADDRESS=port.mac, IFLA_NET_NS_PID=pid)
        bridge = socket.if_nametoindex(f"br-{port.network}")
        self._add(port.name, "veth", _nested(VETH_INFO_PEER=card), {"IFLA_MASTER": bridge})

    def add_address(self, name: str, address: str) -> None:
        extra = Extra(flags=IFA_F_NODAD if ":" in address else 0)
        with _doing(f"add {address} to {name}"):
            self._kernel.add_address(socket.if_nametoindex(name), ipaddress.ip_interface(address), extra)

    def set_up(self, name: str) -> None:
        self._set(name, {}, flags=IFF_UP, change=IFF_UP)

    def set_down(self, name: str) -> None:
        self._set(name, {}, flags=0, change=IFF_UP)

    def remove(self, name: str) -> None:
        """If it is there."""
        with contextlib.suppress(OSError):
            self._kernel.change(RTM_DELLINK, 0, encode(ifinfmsg, {"IFLA_IFNAME": name}))

    def _add(self, name: str, kind: str, settings: object, more: Mapping[str, object]) -> None:
        """It is up afterwards, and has no IPv6 address: the switch itself says nothing."""
        attributes = {"IFLA_IFNAME": name, "IFLA_LINKINFO": _nested(IFLA_INFO_KIND=kind, IFLA_INFO_DATA=settings)}
        with _doing(f"make the {kind} {name}"):
            self._kernel.change(RTM_NEWLINK, NEW, encode(ifinfmsg, {**attributes, **more}))
        self._set(name, {"IFLA_AF_SPEC": _nested(AF_INET6=_nested(IFLA_INET6_ADDR_GEN_MODE=_ADDR_GEN_MODE_NONE))})
        self.set_up(name)

    def _set(self, name: str, attributes: Mapping[str, object], **fields: int) -> None:
        with _doing(f"change the interface {name}"):
            self._kernel.change(RTM_NEWLINK, 0, encode(ifinfmsg, {"IFLA_IFNAME": name, **attributes}, **fields))


@contextlib.contextmanager
def inside(pid: int) -> Iterator[Devices]:
    """This thread visits the network of another process, which so need not import pyroute2 at each boot."""
    netns.pushns()
    try:
        with _doing(f"enter the network of process {pid}"), open(f"/proc/{pid}/ns/net") as there:
            netns.setns(there.fileno())
        with contextlib.closing(Devices()) as devices:
            yield devices
    finally:
        netns.popns()


def _nested(**attributes: object) -> dict[str, object]:
    return {"attrs": list(attributes.items())}


@contextlib.contextmanager
def _doing(what: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise LabError(f"the lab can't {what}: {error.strerror or error}") from error
