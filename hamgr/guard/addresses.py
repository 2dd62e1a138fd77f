"""Takes addresses away from this machine, and no others with them (rtnetlink(7)).

With a primary IPv4 address the kernel removes the secondary ones of its network, unless promote_secondaries is set
(ip-sysctl). The machine's own is a secondary one after it was renewed while a group's was there.

These few requests are written by hand. The guard is locked in memory and must act when the machine has none left;
pyroute2 would make it three times as large. hamgrd removes its addresses with `take` too, so that there is one way.
"""

from __future__ import annotations

import contextlib
import errno
import functools
import socket
import struct

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    Ask = Callable[[int, int, bytes], Iterable[bytes]]
    """A request to the kernel: its type, flags, and what follows the header; so are the answers. Raises OSError."""

RTM_NEWADDR, RTM_DELADDR, RTM_GETADDR, RTM_NEWROUTE, RTM_GETROUTE = 20, 21, 22, 24, 26
REQUEST, ACK, DUMP, ADD = 0x1, 0x4, 0x300, 0x600
ERROR, DONE = 2, 3
HEADER, ATTRIBUTE = struct.Struct("=IHHII"), struct.Struct("=HH")
IFADDR, RTMSG = struct.Struct("=BBBBI"), struct.Struct("=BBBBBBBBI")
IFA_ADDRESS, IFA_LOCAL = 1, 2
IFA_F_SECONDARY, RTNH_F_ONLINK = 0x01, 4
TABLE_LOCAL = 255
"""The kernel's own routes, which come and go with the addresses."""

READ_SIZE = 65536
PATIENCE = 1.0
"""Seconds for an answer of the kernel, which is there before send(2) returns."""

SETTING = "/proc/sys/net/ipv4/conf/{}/promote_secondaries"


def numeric(address: str) -> bytes:
    """The bytes of an IPv4 or IPv6 address."""
    return socket.inet_pton(socket.AF_INET6 if ":" in address else socket.AF_INET, address)


def remove(addresses: Collection[str]) -> list[str]:
    """Remove them wherever they are; returns those that were there, and those that can't be removed with the reason."""
    wanted = {numeric(address): address for address in addresses}
    done: list[str] = []
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_CLOEXEC, 0) as kernel:
        kernel.settimeout(PATIENCE)
        ask = functools.partial(_ask, kernel)
        for body in list(ask(RTM_GETADDR, REQUEST | DUMP, IFADDR.pack(0, 0, 0, 0, 0))):
            _family, prefix, _flags, _scope, index = IFADDR.unpack_from(body)
            value = _local(body)
            if value not in wanted:
                continue
            try:
                done += [wanted[value], *take(ask, index, prefix, value)]
            except OSError as error:
                done.append(f"{wanted[value]} can't be removed: {error.strerror or error}")
    return done


def take(ask: Ask, index: int, prefix: int, address: bytes) -> list[str]:
    """Remove one from the interface with this index. Raises OSError.

    Returns which others the kernel removed with it, and did not take back, with the reason.
    """
    family = socket.AF_INET if len(address) == 4 else socket.AF_INET6
    attribute = ATTRIBUTE.pack(ATTRIBUTE.size + len(address), IFA_LOCAL) + address
    removal = RTM_DELADDR, REQUEST | ACK, IFADDR.pack(family, prefix, 0, 0, index) + attribute
    if family == socket.AF_INET6 or promote(index):
        list(ask(*removal))
        return []
    everything = ask(RTM_GETADDR, REQUEST | DUMP, IFADDR.pack(family, 0, 0, 0, 0))
    here = [body for body in everything if IFADDR.unpack_from(body)[4] == index]
    if all(IFADDR.unpack_from(body)[2] & IFA_F_SECONDARY for body in here if _local(body) == address):
        list(ask(*removal))
        return []
    routes = read_routes(ask)
    list(ask(*removal))
    lost = _put_back(ask, [body for body in here if _local(body) != address])
    put_routes_back(ask, routes)
    return lost


def promote(index: int) -> bool:
    """Have the kernel keep the secondary addresses of an interface; whether it does: a container may not set that."""
    try:
        name = socket.if_indextoname(index)
    except OSError:
        return True  # it is gone with all that it had
    for whose in (name, "all"):
        with contextlib.suppress(OSError), open(SETTING.format(whose)) as file:
            if file.read().strip() != "0":
                return True
    try:
        with open(SETTING.format(name), "w") as file:
            file.write("1")
    except OSError:
        return False
    return True


def _put_back(ask: Ask, addresses: Iterable[bytes]) -> list[str]:
    """As the kernel told of them: with their lifetimes, labels and metrics."""
    lost = []
    for body in addresses:
        try:
            list(ask(RTM_NEWADDR, REQUEST | ACK | ADD, body))
        except OSError as error:
            if error.errno != errno.EEXIST:
                other = socket.inet_ntoa(_local(body))
                lost.append(f"{other} was removed with it, and can't be put back: {error.strerror or error}")
    return lost


def read_routes(ask: Ask) -> list[bytes]:
    found = ask(RTM_GETROUTE, REQUEST | DUMP, RTMSG.pack(socket.AF_INET, 0, 0, 0, 0, 0, 0, 0, 0))
    return [body for body in found if RTMSG.unpack_from(body)[4] != TABLE_LOCAL]


def put_routes_back(ask: Ask, before: Iterable[bytes]) -> None:
    """Those with the removed address as their source are refused by the kernel, and shall be gone."""
    there = set(read_routes(ask))
    gone = [body for body in before if body not in there]
    # Those of the nearest scope (the largest number) first: gateways are reached over them.
    for body in sorted(gone, key=lambda body: -RTMSG.unpack_from(body)[6]):
        *head, flags = RTMSG.unpack_from(body)
        with contextlib.suppress(OSError):
            list(ask(RTM_NEWROUTE, REQUEST | ACK | ADD, RTMSG.pack(*head, flags & RTNH_F_ONLINK) + body[RTMSG.size :]))


def _ask(kernel: socket.socket, kind: int, flags: int, body: bytes) -> Iterator[bytes]:
    kernel.send(HEADER.pack(HEADER.size + len(body), kind, flags, 1, 0) + body)
    while True:
        data = kernel.recv(READ_SIZE)
        at = 0
        while at + HEADER.size <= len(data):
            length, answer, _flags, _sequence, _port = HEADER.unpack_from(data, at)
            found = data[at + HEADER.size : at + length]
            if answer == DONE:
                return
            if answer == ERROR:
                (code,) = struct.unpack_from("=i", found)
                if code:
                    raise OSError(-code, f"error {-code}")
                return
            yield found
            at += (length + 3) & ~3


def _local(body: bytes) -> bytes:
    """The address that an answer to RTM_GETADDR tells of. On a point-to-point interface IFA_ADDRESS is the other's."""
    found: dict[int, bytes] = {}
    at = IFADDR.size
    while at + ATTRIBUTE.size <= len(body):
        length, kind = ATTRIBUTE.unpack_from(body, at)
        if length < ATTRIBUTE.size:
            break
        found[kind] = body[at + ATTRIBUTE.size : at + length]
        at += (length + 3) & ~3
    return found.get(IFA_LOCAL) or found.get(IFA_ADDRESS, b"")
