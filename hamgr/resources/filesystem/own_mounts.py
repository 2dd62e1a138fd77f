"""Which mounts are a resource's: known by the numbers of its disks and by mount id, and remembered until a clean stop.

What was mounted stays known when its link vanishes or leads to another disk, and when hamgrd is started again.
"""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import dataclass, field
from functools import cached_property

from hamgr.machine.disks import Device, Disk, Number, is_here, number_of, same_data
from hamgr.machine.mounts import Mount, mounted, top, without_links
from hamgr.resources.resource import ResourceError
from hamgr.resources.start_marks import DISK_WAIT, StartMark

MOST_DISKS = 40
"""As many have room in a mark. Those of a larger btrfs are all known as long as it is mounted."""


@dataclass(frozen=True, slots=True)
class Mounted:
    """What was mounted here. mount: its id; 0 if it was only about to be. device: of the file system, which may have
    several disks."""

    mount: int = 0
    device: Number = (0, 0)
    disks: frozenset[Disk] = frozenset()

    def has(self, mount: Mount) -> bool:
        """Whether it is this very mount, if it is on the directory of the resource. One that is elsewhere may have got
        both numbers since."""
        return (mount.id, mount.device) == (self.mount, self.device)

    def __str__(self) -> str:
        disks = sorted(self.disks, key=lambda disk: disk.number)[:MOST_DISKS]
        return " ".join([str(self.mount), f"{self.device[0]}:{self.device[1]}", *map(str, disks)])

    @classmethod
    def parse(cls, text: str) -> Mounted:
        """Raises ValueError."""
        mount, device, *disks = text.split(" ")
        return cls(int(mount), Disk.parse(device).number, frozenset(map(Disk.parse, disks)))


@dataclass(frozen=True)
class Seen:
    """What the kernel lists, and what is known of the resource. directory: without links. numbers: of its disks, as far
    as they are named or remembered. last: what was mounted, and not surely unmounted since."""

    device: Device
    mounts: list[Mount]
    directory: str
    numbers: frozenset[Number]
    last: Mounted | None

    @cached_property
    def disks(self) -> frozenset[Number]:
        """All block devices that have its data, as far as they are found."""
        return same_data(self.numbers)

    @property
    def here(self) -> Mount | None:
        """What is seen on the directory."""
        return top(self.mounts, self.directory)

    def knows(self, mount: Mount) -> bool:
        """Whether it is the resource's, here or in another mount namespace."""
        if self.last is not None and self.last.has(mount) and mount.directory == self.directory:
            return True
        if self.device.path:
            return not self.disks.isdisjoint(numbers_of(mount)) if self.disks else self.device.is_source(mount.source)
        # An export may be mounted by others as well; ours is what is on our directory.
        same = self.last is not None and mount.device == self.last.device
        return mount.directory == self.directory and (same or self.device.is_source(mount.source))

    def ours(self) -> list[Mount]:
        """What must be unmounted for the disk to be free: it is for one machine, wherever it is mounted there.

        What nobody can tell from the resource's own, on its own directory, is taken for it.
        """
        known = {mount.device for mount in self.mounts if self.knows(mount)} if self.device.path else set()
        return [one for one in self.mounts if one.device in known or self.knows(one) or self._may_be(one)]

    def _may_be(self, mount: Mount) -> bool:
        if mount.directory != self.directory:
            return False
        is_of_disk = bool(mount.device[0]) or mount.source.startswith("/dev/")
        return is_of_disk and not self.disks if self.device.path else not is_of_disk

    @property
    def disk_is_gone(self) -> bool:
        """Pulled out, or lost by the network, while it is mounted."""
        if self.last is None or self.here is None or not self.last.has(self.here) or not self.last.disks:
            return False
        return not any(is_here(disk.number) for disk in self.last.disks)


def numbers_of(mount: Mount) -> set[Number]:
    """The block devices that the kernel's line names. btrfs has a number of its own, and names one of its disks."""
    number = mount.device if mount.device[0] else number_of(mount.source)
    return {number} if number is not None else set()


@dataclass
class OwnMounts:
    """Looks, and remembers. directory: as configured."""

    device: Device
    directory: str
    mark: StartMark
    last: Mounted | None = None
    _recalled: bool = False
    _real: str = field(init=False)

    def __post_init__(self) -> None:
        self._real = self.directory

    async def look(self) -> Seen:
        """Raises ResourceError."""
        if not self._recalled:
            await self._recall()
        mounts = mounted()
        here = top(mounts, self._real)
        if here is None or self.last is None or not self.last.has(here):
            self._real = await asyncio.to_thread(without_links, self.directory, {one.directory for one in mounts})
        numbers = self.device.numbers()
        if self.last is not None:
            there = any(self.last.has(mount) for mount in mounts if mount.directory == self._real)
            # Else its number may be another disk's by now.
            numbers |= {disk.number for disk in self.last.disks if there or disk.is_here}
        return Seen(self.device, mounts, self._real, frozenset(numbers), self.last)

    async def _recall(self) -> None:
        text = await asyncio.to_thread(self.mark.read)
        try:
            self.last = Mounted.parse(text) if text else None
        except ValueError:
            self.last = None
        self._recalled = True

    async def expect(self, seen: Seen) -> None:
        """Before a mount. Raises ResourceError if it can't be written."""
        mount, device = (self.last.mount, self.last.device) if self.last is not None else (0, (0, 0))
        await self._keep(Mounted(mount, device, frozenset(map(Disk.now, seen.disks))))

    async def found(self, mount: Mount) -> None:
        """It is mounted, which is more than that it can be noted."""
        disks = frozenset(map(Disk.now, same_data(numbers_of(mount))))
        with contextlib.suppress(ResourceError, TimeoutError):
            async with asyncio.timeout(DISK_WAIT):
                await self._keep(Mounted(mount.id, mount.device, disks))

    async def _keep(self, last: Mounted) -> None:
        self.last = last
        await asyncio.to_thread(self.mark.write, str(last))

    async def forget(self) -> None:
        """After the disk was proven free."""
        self.last = None
        await self.mark.forget()
