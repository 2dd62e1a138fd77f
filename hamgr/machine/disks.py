"""Block devices by their numbers: names and links of a disk come and go while it is in use, its numbers stay."""

from __future__ import annotations

import contextlib
import os
import re
import stat
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

Number = tuple[int, int]
"""Major and minor."""

DISKS = Path("/sys/dev/block")
BTRFS = Path("/sys/fs/btrfs")
LOOPS = Path("/sys/block")

TAGS = {
    "LABEL": "/dev/disk/by-label",
    "UUID": "/dev/disk/by-uuid",
    "PARTLABEL": "/dev/disk/by-partlabel",
    "PARTUUID": "/dev/disk/by-partuuid",
}
"""How mount(8) names devices by what is on them, and where udev keeps the same names."""

_OPTION = re.compile(r"-([LU])\s*(.+)")
"""LABEL= and UUID= as options of mount(8), which OCF's Filesystem allows in place of the device."""

_UNSAFE = re.compile(r"(?![A-Za-z0-9#+.:=@_-])[\x00-\x7f]")
"""What udev writes as \\x20 in the names of its links. A range over all of Unicode would take 20 ms to compile."""


class Device:
    """What a resource mounts: a block device by its path or tag, a file with a file system in it, or something else."""

    def __init__(self, named: str) -> None:
        option = _OPTION.fullmatch(named)
        self.named = f"{'LABEL' if option[1] == 'L' else 'UUID'}={option[2]}" if option else named

    @property
    def path(self) -> str:
        """Where it is; "" for what has no path, as `server:/export` or `tmpfs`."""
        tag, _, value = self.named.partition("=")
        if tag in TAGS:
            return f"{TAGS[tag]}/{_UNSAFE.sub(_encoded, value.strip(chr(34)))}"
        return self.named if self.named.startswith("/") and not self.named.startswith("//") else ""

    def numbers(self) -> set[Number]:
        """Of the block device, or of those that stand on the file; none if it is not here, or has no path."""
        number = number_of(self.path)
        return {number} if number is not None else set(loops_on(self.path)) if self.path else set()

    def is_source(self, source: str) -> bool:
        """Whether the kernel's list names it so. CIFS may write the same name with backslashes."""
        return source.replace("\\", "/").rstrip("/") == self.named.replace("\\", "/").rstrip("/")


def number_of(path: str) -> Number | None:
    """None if it is no block device, or is not there."""
    if not path.startswith("/dev/"):  # what is elsewhere may be on a disk that hangs
        return None
    with contextlib.suppress(OSError):
        status = os.stat(path)
        if stat.S_ISBLK(status.st_mode):
            return os.major(status.st_rdev), os.minor(status.st_rdev)
    return None


def loops_on(path: str) -> Iterator[Number]:
    """Loop devices over a file, or over a block device."""
    wanted = number_of(path)
    for loop in LOOPS.glob("loop*"):
        with contextlib.suppress(OSError):
            behind = (loop / "loop/backing_file").read_bytes().decode(errors="surrogateescape").removesuffix("\n")
            if behind == path or (wanted is not None and number_of(behind) == wanted):
                yield _read_number(loop)


@dataclass(frozen=True, slots=True)
class Disk:
    """A disk that is, or was, on this machine. sequence: the kernel numbers all that ever came (since Linux 5.15), for
    major and minor are given again; "" if it does not say."""

    number: Number
    sequence: str

    @classmethod
    def now(cls, number: Number) -> Disk:
        # A partition has the number of its disk.
        places = ("diskseq", "../diskseq")
        found = (_text(DISKS / _name(number) / place) for place in places)
        return cls(number, next(filter(None, found), ""))

    @property
    def is_here(self) -> bool:
        """And is not another one by now."""
        return is_here(self.number) and Disk.now(self.number) == self

    def __str__(self) -> str:
        return f"{_name(self.number)}/{self.sequence}"

    @classmethod
    def parse(cls, text: str) -> Disk:
        """Raises ValueError."""
        name, _, sequence = text.partition("/")
        return cls(_number(name), sequence)


def is_here(number: Number) -> bool:
    """Whether the kernel has it. Where its lists can't be seen, everything counts as being here."""
    return not DISKS.exists() or (DISKS / _name(number)).exists()


def same_data(numbers: Iterable[Number]) -> frozenset[Number]:
    """These, what stands on them (multipath, LVM, RAID, loop devices), and the other disks of a mounted btrfs."""
    found: set[Number] = set()
    waiting = set(numbers)
    while waiting:
        number = waiting.pop()
        found.add(number)
        waiting |= {*holders(number), *_beside(number)} - found
    return frozenset(found)


def holders(number: Number) -> set[Number]:
    """Block devices that stand right on this one."""
    return {*_listed(DISKS / _name(number) / "holders"), *loops_on(path_of(number))}


def to_open(number: Number) -> set[Number]:
    """What nobody has open when nobody uses this disk.

    A map of multipath holds its paths for as long as it is there, used or not; it is itself free when nobody uses it. A
    loop device does not hold what it stands on.
    """
    mapped = set(_listed(DISKS / _name(number) / "holders"))
    found = set() if mapped else {number}
    for above in {*mapped, *loops_on(path_of(number))} - {number}:
        found |= to_open(above)
    return found


def path_of(number: Number, known: str = "") -> str:
    """Its device file; "" if there is none. known: a path that may lead to it."""
    named = re.search(r"^DEVNAME=(.+)$", _text(DISKS / _name(number) / "uevent"), re.MULTILINE)
    paths = [known, f"/dev/{named[1]}" if named else ""]
    return next((path for path in paths if path and number_of(path) == number), "")


def shown(numbers: Collection[Number]) -> str:
    """For messages."""
    return ", ".join(path_of(number) or _name(number) for number in sorted(numbers))


def _beside(number: Number) -> set[Number]:
    """All disks of the btrfs that this one is a part of."""
    found = (set(_listed(devices)) for devices in BTRFS.glob("*/devices"))
    return next((members for members in found if number in members), set())


def _listed(directory: Path) -> Iterator[Number]:
    """The block devices to which the links of a directory lead."""
    with contextlib.suppress(OSError):
        for link in sorted(directory.iterdir()):
            with contextlib.suppress(OSError, ValueError):
                yield _read_number(link)


def _read_number(directory: Path) -> Number:
    return _number((directory / "dev").read_text())


def _number(text: str) -> Number:
    major, _, minor = text.partition(":")
    return int(major), int(minor)


def _name(number: Number) -> str:
    return f"{number[0]}:{number[1]}"


def _text(path: Path) -> str:
    try:
        return path.read_text().strip()
    except OSError:
        return ""


def _encoded(match: re.Match[str]) -> str:
    return f"\\x{ord(match[0]):02x}"
