"""What the C library tells of this machine's network: enough for the first heartbeat, which can't wait for pyroute2."""

from __future__ import annotations

import ctypes
import errno
import ipaddress
import os
import socket
from collections.abc import Iterator

from hamgr.machine.interface import IFF_BROADCAST, IFF_LOWER_UP, Interface, Interfaces

_PLACES: dict[int, tuple[int, int]] = {socket.AF_INET: (4, 4), socket.AF_INET6: (8, 16)}
"""Offset and size of the address in struct sockaddr_in and sockaddr_in6."""


class _Entry(ctypes.Structure):
    """struct ifaddrs"""

    _fields_ = (
        ("next", ctypes.c_void_p),
        ("label", ctypes.c_char_p),
        ("flags", ctypes.c_uint),
        ("address", ctypes.c_void_p),
        ("netmask", ctypes.c_void_p),
        ("broadcast", ctypes.c_void_p),
    )


def has_address(address: str) -> bool:
    """Whether this machine has it: only an assigned address can be bound (ip(7): EADDRNOTAVAIL)."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.bind(socket.getaddrinfo(address.encode(), 0, family, socket.SOCK_DGRAM)[0][4])
    except OSError as error:
        return error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT, errno.ENODEV)
    return True


def interfaces() -> Interfaces:
    """As `Kernel.interfaces`, by getifaddrs(3). Raises OSError."""
    carriers: dict[str, bool] = {}
    addresses: dict[str, set[str]] = {}
    broadcasts: dict[str, str] = {}
    for entry in _entries():
        name = entry.label.decode(errors="replace").partition(":")[0]
        carriers[name] = bool(entry.flags & IFF_LOWER_UP)
        if (address := _address(entry.address)) and _is_usable(address, name):
            addresses.setdefault(name, set()).add(address)
        if address and ":" not in address and entry.flags & IFF_BROADCAST:
            # Where there is none, glibc repeats the address.
            broadcast = _address(entry.broadcast)
            broadcasts.setdefault(name, "" if broadcast == address else broadcast)
    return {
        name: Interface(name, index, carriers[name], frozenset(addresses.get(name, ())), broadcasts.get(name, ""))
        for index, name in socket.if_nameindex()
        if name in carriers
    }


def _is_usable(address: str, interface: str) -> bool:
    """getifaddrs(3) lists an IPv6 address before it has passed duplicate address detection."""
    return ":" not in address or has_address(f"{address}%{interface}" if address.startswith("fe80:") else address)


def _entries() -> Iterator[_Entry]:
    """Their memory is freed after the last one."""
    libc, first = ctypes.CDLL(None, use_errno=True), ctypes.c_void_p()
    if libc.getifaddrs(ctypes.byref(first)) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    try:
        place = first.value
        while place:
            entry = _Entry.from_address(place)
            yield entry
            place = entry.next
    finally:
        libc.freeifaddrs(first)


def _address(sockaddr: int | None) -> str:
    """Empty for what is no IP address."""
    if not sockaddr or (family := ctypes.c_ushort.from_address(sockaddr).value) not in _PLACES:
        return ""
    offset, size = _PLACES[family]
    return str(ipaddress.ip_address(ctypes.string_at(sockaddr + offset, size)))
