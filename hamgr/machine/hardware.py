"""Tells this machine from a copy of its disk: by its mainboard and its network cards, which no copy of a disk has.

Neither is asked alone. A card is replaced one day, and a mainboard that was never given a number has the one of its
whole series. What a disk holds (/etc/machine-id, host keys) goes along with a copy, and says nothing.
"""

from __future__ import annotations

import ctypes
import enum
import fcntl
import hashlib
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from uuid import UUID

_BOARD = Path("/sys/class/dmi/id/product_uuid")
_BOARD_WITHOUT_BIOS = Path("/proc/device-tree/serial-number")

_NOBODYS = frozenset(
    UUID(text).bytes
    for text in (
        "03000200-0400-0500-0006-000700080009",
        "00020003-0004-0005-0006-000700080009",
        "11111111-2222-3333-4444-555555555555",
        "12345678-1234-5678-90ab-cddeefaabbcc",
    )
)
"""Numbers that makers of mainboards forgot to replace."""

_SIOCETHTOOL, _SIOCGIFHWADDR, _ETHTOOL_GPERMADDR = 0x8946, 0x8927, 0x20
_ETHERNET = 1

_FIRST_PROCESS = Path("/proc/1/environ")
KEEPS_ADDRESSES = ("lxc", "systemd-nspawn", "hamgr-lab")
"""Container managers that give a container the same network addresses at each start, as they name themselves in the
environment of its first process (systemd.io/CONTAINER_INTERFACE). With others an address says nothing."""


class Likeness(enum.Enum):
    """What two looks at hardware say of each other."""

    SAME = "same"
    DOUBTFUL = "doubtful"
    """One thing speaks for the same machine, and one against it: a part was replaced, or a copy has kept a number."""
    ANOTHER = "another"


@dataclass(frozen=True, slots=True)
class Hardware:
    """board: the number of the mainboard, or of the virtual machine; "" when it has none of its own. cards: the
    addresses of the network cards, as they were made. Empty ones can't be compared."""

    board: str = ""
    cards: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.board or self.cards)

    def compare(self, other: Hardware) -> Likeness:
        """Nothing to compare by is no proof of another machine."""
        says = set()
        if self.board and other.board:
            says.add(self.board == other.board)
        if self.cards and other.cards:
            says.add(not self.cards.isdisjoint(other.cards))
        if says == {True, False}:
            return Likeness.DOUBTFUL
        return Likeness.ANOTHER if says == {False} else Likeness.SAME

    def differences(self, here: Hardware) -> str:
        """What of this, which was known, is not `here`; for people."""
        found = []
        if self.board and here.board and self.board != here.board:
            found.append(f"its mainboard was {self.board}, and here it is {here.board}")
        if self.cards and here.cards and self.cards.isdisjoint(here.cards):
            found.append(f"its network cards were {_listed(self.cards)}, and here they are {_listed(here.cards)}")
        return "; ".join(found)

    @property
    def fingerprint(self) -> int:
        """64 bits for other nodes; never 0, which says nothing."""
        text = " ".join((self.board, *sorted(self.cards)))
        return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big") or 1


def _listed(cards: frozenset[str]) -> str:
    return ", ".join(sorted(cards))


def look() -> Hardware:
    """This machine's. Whatever can't be read is left out."""
    addresses: dict[str, tuple[str, str]] = {}
    with suppress(OSError):
        addresses = {name: _addresses(name) for _, name in socket.if_nameindex()}
    if cards := frozenset(made for made, _ in addresses.values() if made):
        return Hardware(_board(), cards)
    # A container: the mainboard that it sees is its host's, which others on that host see too.
    manager = _container()
    if manager not in KEEPS_ADDRESSES:
        return Hardware()
    return Hardware(cards=frozenset(now for _, now in addresses.values() if now and not _drawn(manager, now)))


def _addresses(interface: str) -> tuple[str, str]:
    """The address that a network card was made with, which bonds, bridges and other virtual ones don't have, and the
    one that it has now. "": none."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket, suppress(OSError):
        request = struct.pack("40s", interface.encode())
        kind, now = struct.unpack_from("H6s", fcntl.ioctl(any_socket, _SIOCGIFHWADDR, request), 16)
        if kind == _ETHERNET:
            made = ctypes.create_string_buffer(struct.pack("II32x", _ETHTOOL_GPERMADDR, 32), 40)
            fcntl.ioctl(any_socket, _SIOCETHTOOL, struct.pack("16sP16x", interface.encode(), ctypes.addressof(made)))
            return _written(made.raw[8:14]), _written(now)
    return "", ""


def _written(address: bytes) -> str:
    return address.hex(":") if any(address) else ""


def _drawn(manager: str, address: str) -> bool:
    """LXC draws an address of the local range for who was given none, at each start another one."""
    return manager == "lxc" and bool(int(address[:2], 16) & 2)


def _container() -> str:
    """Who manages the container that this is; "" when nobody says so."""
    with suppress(OSError):
        for setting in _FIRST_PROCESS.read_bytes().split(b"\0"):
            if setting.startswith(b"container="):
                return setting.partition(b"=")[2].decode(errors="replace")
    return ""


def _board() -> str:
    with suppress(OSError):
        return board_number(_BOARD.read_text(errors="replace"))
    with suppress(OSError):
        serial = _BOARD_WITHOUT_BIOS.read_text(errors="replace").strip("\0\n ")
        return serial if serial.strip("0") else ""
    return ""


def board_number(said: str) -> str:
    """A BIOS's number in one spelling; "" for one that many mainboards have."""
    try:
        number = UUID(said.strip())
    except ValueError:
        return ""
    if len(set(number.bytes)) <= 2 or number.bytes in _NOBODYS:
        return ""
    # Kernels, and ways to boot, differ in the order of the bytes of its first half.
    return str(min(number, UUID(bytes=number.bytes_le)))
