"""Requests to the kernel's tables of interfaces, addresses and routes, each one atomic step (rtnetlink(7)).

pyroute2 encodes and decodes the messages. They travel on a plain socket: the kernel has answered before send(2)
returns, so a request awaits nothing, a cancelled task leaves nothing half done, and no file or thread is needed.
pyroute2's own sockets can't do that: `AsyncIPRoute` awaits each answer and stays broken after an overrun, and `IPRoute`
does not run inside an event loop.

To decode a message takes a tenth of a millisecond. So messages are handed out as bytes, and the caller decodes those
that it needs.
"""

# ruff: noqa: E402

from __future__ import annotations

import ipaddress
import os
import socket
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from hamgr.machine.package_init import defer_init

defer_init("pyroute2")  # its sockets and databases would take 7 MB

from pyroute2.netlink import (
    NETLINK_GET_STRICT_CHK,
    NLM_F_ACK,
    NLM_F_CREATE,
    NLM_F_DUMP,
    NLM_F_EXCL,
    NLM_F_REPLACE,
    NLM_F_REQUEST,
    NLMSG_DONE,
    NLMSG_ERROR,
    SOL_NETLINK,
    nlmsg,
    rtnl,
)
from pyroute2.netlink.marshal import Marshal
from pyroute2.netlink.rtnl.ifaddrmsg import ifaddrmsg
from pyroute2.netlink.rtnl.ifinfmsg import ifinfmsg
from pyroute2.netlink.rtnl.ndmsg import ndmsg
from pyroute2.netlink.rtnl.rtmsg import RTNH_F_ONLINK, rtmsg_base

from hamgr.machine.interface import IFF_LOOPBACK, IFF_LOWER_UP, IFF_UP
from hamgr.machine.network import Card, Extra, Held, IPAddress, IPInterface, Route

ADDRESS_EVENTS: int = rtnl.RTMGRP_LINK | rtnl.RTMGRP_IPV4_IFADDR | rtnl.RTMGRP_IPV6_IFADDR
ROUTE_EVENTS: int = rtnl.RTMGRP_IPV4_ROUTE | rtnl.RTMGRP_IPV6_ROUTE
NEW: int = NLM_F_CREATE | NLM_F_EXCL

READ_SIZE = 65536
EVENT_BUFFER = 1 << 20
"""Bytes of events that the kernel keeps for us; hundreds of addresses that come at once fit in."""

_HEADER_SIZE = 16
_FAMILIES = {4: socket.AF_INET, 6: socket.AF_INET6}
_NO_STATISTICS = 1 << 3
_FOREVER = 0xFFFFFFFF
_COPIED = ("RTA_METRICS", "RTA_VIA", "RTA_ENCAP_TYPE", "RTA_ENCAP")


class _RouteMessage(rtmsg_base, nlmsg):  # type: ignore[misc]
    """What we only copy from one route to another stays bytes: pyroute2 would drop the parts that it does not know."""

    nla_map = tuple((name, "cdata" if name in _COPIED else kind) for name, kind in rtmsg_base.nla_map)


class _Request(nlmsg):  # type: ignore[misc]
    fields = (("body", "s"),)


class _Acknowledgement(nlmsg):  # type: ignore[misc]
    fields = (("error", "i"),)


class _Splitter(Marshal):  # type: ignore[misc]
    """Finds the messages in a datagram, and decodes none."""

    def get_parser(self, kind: int, _flags: int, sequence: int) -> Any:
        return lambda data, offset, length: {
            "header": {"sequence_number": sequence},
            "message": Message(kind, data[offset + _HEADER_SIZE : offset + length]),
        }


class Message(NamedTuple):
    """kind: RTM_...; body: what follows the header."""

    kind: int
    body: bytes

    @property
    def is_removal(self) -> bool:
        return self.kind in (rtnl.RTM_DELLINK, rtnl.RTM_DELADDR)

    def decode(self) -> Card | Held | None:
        """The interface or the IP address that it tells of; None for anything else."""
        if self.kind in (rtnl.RTM_NEWLINK, rtnl.RTM_DELLINK):
            return _card(self.body)
        return _held(self.body) if self.kind in (rtnl.RTM_NEWADDR, rtnl.RTM_DELADDR) else None


class RawRoute(bytes):
    """The body of a message about a route. Two bytes of its struct rtmsg help to choose the few to decode."""

    __slots__ = ()

    @property
    def prefixlen(self) -> int:
        return self[1]

    @property
    def protocol(self) -> int:
        return self[5]

    def has_source(self, address: IPAddress) -> bool:
        return self.find(address.packed) >= 0 and _ip(_decode(_RouteMessage, self).get_attr("RTA_PREFSRC")) == address

    def decode_route(self) -> Route | None:
        """None for what is no route to a host or a network of the world: local and broadcast addresses, and so on."""
        message = _decode(_RouteMessage, self)
        if message["type"] != rtnl.rt_type["unicast"] or message["family"] not in _FAMILIES.values():
            return None
        to = message.get_attr("RTA_DST", "0.0.0.0" if message["family"] == socket.AF_INET else "::")
        return Route(
            ipaddress.ip_network((to, message["dst_len"]), strict=False),
            _ip(message.get_attr("RTA_GATEWAY")),
            message.get_attr("RTA_OIF", 0),
            _ip(message.get_attr("RTA_PREFSRC")),
            message.get_attr("RTA_PRIORITY", 0),
            message.get_attr("RTA_TABLE", message["table"]),
            message["proto"],
            bool(message["flags"] & RTNH_F_ONLINK),
            tuple((one.name, one.value) for one in message["attrs"] if one.name in _COPIED),
        )


class Netlink:
    """One socket. groups: the events that it gets; one with groups asks nothing. Every request raises OSError with the
    kernel's reason."""

    def __init__(self, groups: int = 0) -> None:
        kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC
        self.socket = socket.socket(socket.AF_NETLINK, kind, socket.NETLINK_ROUTE)
        if groups:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, EVENT_BUFFER)
        self.socket.bind((0, groups))
        self._splitter = _Splitter()
        self._sequence = 0

    def close(self) -> None:
        self.socket.close()

    def events(self) -> list[Message] | None:
        """What the kernel told since the last call; None if it told more than the socket holds (netlink(7), ENOBUFS).

        The socket is empty afterwards in both cases: no old event can undo what the caller reads anew.
        """
        found: list[Message] = []
        lost = False
        while True:
            try:
                found += [one["message"] for one in self._splitter.parse(self.socket.recv(READ_SIZE))]
            except BlockingIOError:
                return None if lost else found
            except OSError:
                if lost:
                    return None
                lost = True

    # -- interfaces and addresses -------------------------------------------------------------------------------

    def links(self) -> list[Message]:
        return self._dump(rtnl.RTM_GETLINK, encode(ifinfmsg, {"IFLA_EXT_MASK": _NO_STATISTICS}))

    def addresses(self, family: int = socket.AF_UNSPEC) -> list[Message]:
        return self._dump(rtnl.RTM_GETADDR, encode(ifaddrmsg, {}, family=family))

    def add_address(self, index: int, address: IPInterface, extra: Extra) -> None:
        attributes = {
            "IFA_LOCAL": _text(address.ip),
            "IFA_ADDRESS": _text(address.ip),
            "IFA_BROADCAST": _text(extra.broadcast),
            "IFA_LABEL": extra.label or None,
            "IFA_FLAGS": extra.flags or None,
            "IFA_CACHEINFO": {"ifa_preferred": 0, "ifa_valid": _FOREVER} if extra.deprecated else None,
        }
        family, prefixlen = _FAMILIES[address.version], address.network.prefixlen
        self.change(
            rtnl.RTM_NEWADDR, NEW, encode(ifaddrmsg, attributes, family=family, prefixlen=prefixlen, index=index)
        )

    def restore_address(self, held: Held) -> None:
        self.change(rtnl.RTM_NEWADDR, NEW, held.raw)

    def neighbour_addresses(self, index: int, mac: bytes) -> list[IPAddress]:
        """The addresses under which the kernel knows this neighbour."""
        table = self._dump(rtnl.RTM_GETNEIGH, encode(ndmsg, {}, family=socket.AF_UNSPEC))
        return [
            ipaddress.ip_address(one.get_attr("NDA_DST"))
            for one in (_decode(ndmsg, body) for _, body in table if mac in body)
            if one["ifindex"] == index
            and one["family"] in _FAMILIES.values()
            and one.get_attr("NDA_LLADDR") == mac.hex(":")
        ]

    # -- routes -------------------------------------------------------------------------------------------------

    def routes(self, version: int, table: int) -> list[RawRoute]:
        # The kernel itself leaves other tables out, and the clones in its cache (4.20).
        self.socket.setsockopt(SOL_NETLINK, NETLINK_GET_STRICT_CHK, 1)
        request = encode(_RouteMessage, {"RTA_TABLE": table}, family=_FAMILIES[version])
        return [RawRoute(body) for _, body in self._dump(rtnl.RTM_GETROUTE, request)]

    def add_route(self, route: Route) -> None:
        self.change(rtnl.RTM_NEWROUTE, NEW, _new_route(route))

    def replace_route(self, route: Route) -> None:
        self.change(rtnl.RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, _new_route(route))

    def remove_route(self, route: Route) -> None:
        self.change(rtnl.RTM_DELROUTE, 0, _route(route, "nowhere", 0, {}))

    # -- any request --------------------------------------------------------------------------------------------

    def change(self, kind: int, flags: int, body: bytes) -> None:
        self.ask(kind, NLM_F_REQUEST | NLM_F_ACK | flags, body)

    def ask(self, kind: int, flags: int, body: bytes) -> list[bytes]:
        """As `hamgr.guard.addresses` asks: the flags are whole, and the answers have no type."""
        return [found for _, found in self._exchange(kind, flags, body)]

    def _dump(self, kind: int, body: bytes) -> list[Message]:
        return list(self._exchange(kind, NLM_F_REQUEST | NLM_F_DUMP, body))

    def _exchange(self, kind: int, flags: int, body: bytes) -> Iterator[Message]:
        self._sequence = (self._sequence + 1) & 0xFFFFFFFF
        request = _Request()
        request.update(body=body, header={"type": kind, "flags": flags, "sequence_number": self._sequence})
        request.encode()
        self.socket.send(request.data)
        while True:
            for one in self._splitter.parse(self.socket.recv(READ_SIZE)):
                if one["header"]["sequence_number"] != self._sequence:
                    continue  # the rest of an answer that nobody read to its end
                message = one["message"]
                if message.kind == NLMSG_ERROR and (code := -_decode(_Acknowledgement, message.body)["error"]):
                    raise OSError(code, os.strerror(code))
                if message.kind in (NLMSG_DONE, NLMSG_ERROR):
                    return
                yield message


def encode(message_class: Any, attributes: Mapping[str, object], **fields: int) -> bytes:
    """The body of one of pyroute2's messages. An attribute that is None is left out."""
    message = message_class()
    message.update(fields, attrs=[(name, value) for name, value in attributes.items() if value is not None])
    message.encode()
    return bytes(message.data[_HEADER_SIZE:])


def _decode(message_class: Any, body: bytes) -> Any:
    message = message_class(body, length=len(body))
    message.ft_decode(0)  # the fields and attributes, without a header before them
    return message


def _card(body: bytes) -> Card | None:
    message = _decode(ifinfmsg, body)
    if message["family"] != socket.AF_UNSPEC:
        return None  # a bridge tells of its ports under a family of its own
    flags, name = message["flags"], message.get_attr("IFLA_IFNAME")
    macs = [bytes.fromhex(message.get_attr(one, "").replace(":", "")) for one in ("IFLA_ADDRESS", "IFLA_PERM_ADDRESS")]
    return Card(
        message["index"],
        name if isinstance(name, str) else name.decode(errors="replace"),
        up=bool(flags & IFF_UP),
        carrier=bool(flags & IFF_UP and message.get_attr("IFLA_CARRIER", flags & IFF_LOWER_UP)),
        loopback=bool(flags & IFF_LOOPBACK),
        mac=macs[0],
        macs=frozenset(filter(None, macs)),
    )


def _held(body: bytes) -> Held | None:
    message = _decode(ifaddrmsg, body)
    if message["family"] not in _FAMILIES.values():
        return None
    # Of a point-to-point interface IFA_ADDRESS is the peer's (rtnetlink(7)).
    local = message.get_attr("IFA_LOCAL") or message.get_attr("IFA_ADDRESS")
    address = ipaddress.ip_interface((socket.inet_pton(message["family"], local), message["prefixlen"]))
    return Held(message["index"], address, message["flags"], message.get_attr("IFA_BROADCAST", ""), body)


def _new_route(route: Route) -> bytes:
    more = dict(route.more)
    near = route.via is None and "RTA_VIA" not in more and route.to.version == 4
    return _route(route, "link" if near else "universe", RTNH_F_ONLINK if route.onlink else 0, more)


def _route(route: Route, scope: str, flags: int, more: Mapping[str, bytes]) -> bytes:
    attributes = {
        "RTA_TABLE": route.table,
        "RTA_DST": _text(route.to.network_address) if route.to.prefixlen else None,
        "RTA_GATEWAY": _text(route.via),
        "RTA_OIF": route.index or None,
        "RTA_PREFSRC": _text(route.source),
        "RTA_PRIORITY": route.metric or None,
    }
    return encode(
        _RouteMessage,
        {**attributes, **more},
        family=_FAMILIES[route.to.version],
        dst_len=route.to.prefixlen,
        proto=route.protocol,
        scope=rtnl.rt_scope[scope],
        type=rtnl.rt_type["unicast"],
        flags=flags,
    )


def _ip(text: str | None) -> IPAddress | None:
    return None if text is None else ipaddress.ip_address(text)


def _text(address: IPAddress | None) -> str | None:
    return None if address is None else str(address).partition("%")[0]
