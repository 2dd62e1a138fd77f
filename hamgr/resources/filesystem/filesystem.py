"""A file system that is mounted on one machine at a time.

What is mounted is read from the kernel's lists. Nothing here touches the file system itself: that would hang with it.
"Stopped" means that the disk is free, and not only that it is out of a list. It is never unmounted lazily: what still
has files open would go on writing to a disk that another node mounts by then.
"""

from __future__ import annotations

import asyncio
import os

from hamgr.config.model import ResourceConfig
from hamgr.guard import orders
from hamgr.machine.disks import Device, number_of
from hamgr.resources.execution import Unkilled, run
from hamgr.resources.filesystem.own_mounts import OwnMounts, Seen
from hamgr.resources.filesystem.release import Release, why_in_use
from hamgr.resources.program_options import ENVIRONMENT
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.start_marks import Begun, StartMark

PATIENCE_SHARE = 0.9
"""Of the stop time-out: so that the reason is told, and not only that the time was up."""

PROBE_SHARE = 0.4
"""Of the monitor time-out, for each question whether the disk is free."""

FSCK_GOOD = (0, 1)
"""No errors, and errors that were corrected (fsck(8))."""

WITHOUT_US = 'while mountpoint -q -- "$0" && ! umount -R -- "$0"; do sleep 0.2; done'
"""By sh: what the guard has killed may take a moment to let go of its files. With what is mounted below it."""


class Filesystem:
    """Options: device, directory, fstype, options, force_unmount, fsck, probe."""

    def __init__(self, config: ResourceConfig, surroundings: Surroundings) -> None:
        options = config.options
        self._device = Device(str(options["device"]))
        self._directory = os.path.normpath(str(options["directory"]))
        self._fstype = str(options.get("fstype", ""))
        self._options = str(options.get("options", ""))
        self._force = options.get("force_unmount", True) is True
        self._fsck = options.get("fsck", False) is True
        self._probe = options.get("probe", False) is True
        self._patience = config.stop_timeout * PATIENCE_SHARE
        self._probe_patience = config.monitor_timeout * PROBE_SHARE
        self._tell = surroundings.tell
        self._begun = Begun(StartMark(surroundings, config.name))
        # No name of a resource has a dot in it.
        self._own_mounts = OwnMounts(self._device, self._directory, StartMark(surroundings, f"{config.name}.disk"))
        self._unkilled = Unkilled()
        self._asking = Unkilled()
        self.reason = ""

    def emergency(self) -> list[orders.Order]:
        return [orders.run(self._patience, ENVIRONMENT.items(), ["/bin/sh", "-c", WITHOUT_US, self._directory])]

    async def prepare(self) -> None:
        await self._begun.reserve()
        await asyncio.to_thread(self._own_mounts.mark.reserve)

    # -- start ----------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        await self._unkilled.gone()
        seen = await self._own_mounts.look()
        if self._judge(seen) is ResourceStatus.RUNNING:
            return
        if self.reason:
            raise ResourceError(self.reason)
        path = self._device.path
        if path.startswith("/dev/") and not os.path.exists(path):
            raise ResourceError(f"{self._device.named} is not here: is the disk attached?")
        await self._make_directory()
        if self._fsck:
            finished = await run(["fsck", "-p", path or self._device.named], unkilled=self._unkilled)
            if finished.code not in FSCK_GOOD:
                raise ResourceError(f"fsck of {self._device.named} {finished}; repair it by hand")
        await self._mount(seen)

    async def _make_directory(self) -> None:
        """As OCF's Filesystem does: a node that never had it mounted need not have the directory either."""
        try:
            await asyncio.to_thread(os.makedirs, self._directory, exist_ok=True)
        except OSError as error:
            raise ResourceError(f"{self._directory} can't be created as a directory: {error.strerror}") from error

    async def _mount(self, before: Seen) -> None:
        command = ["mount"]
        if self._fstype:
            command += ["-t", self._fstype]
        if self._options:
            command += ["-o", self._options]
        command += [self._device.named, self._directory]
        async with self._begun.start() as noted:
            await self._own_mounts.expect(before)
            finished = await run(command, unkilled=self._unkilled, noted=noted)
        seen = await self._own_mounts.look()
        if finished.code != 0:
            if seen.here is None and before.last is None:
                await self._own_mounts.forget()
            raise ResourceError(f"mount of {self._device.named} on {self._directory} {finished}")
        if seen.here is not None and seen.here.id not in {mount.id for mount in before.mounts}:
            # Whatever the kernel calls it: it is what mount(8) has mounted for us.
            await self._own_mounts.found(seen.here)
            seen = await self._own_mounts.look()
        if self._judge(seen) is not ResourceStatus.RUNNING:
            raise ResourceError(self.reason or f"mount ended with 0, but {self._directory} has nothing mounted on it")

    # -- status ---------------------------------------------------------------------------------------------------

    async def status(self) -> ResourceStatus:
        seen = await self._own_mounts.look()
        found = self._judge(seen)
        if hindrance := self._unkilled.reason or await self._begun.hindrance():
            self.reason = hindrance
        elif found is ResourceStatus.RUNNING:
            self.reason = await self._unreadable() if self._probe else ""
            if seen.here is not None and (seen.last is None or not seen.last.has(seen.here)):
                await self._own_mounts.found(seen.here)
        elif found is ResourceStatus.STOPPED:
            self.reason = await why_in_use(seen, self._asking, self._probe_patience)
        return ResourceStatus.FAILED if self.reason else found

    def _judge(self, seen: Seen) -> ResourceStatus:
        """By the kernel's lists alone."""
        self.reason = self._why_failed(seen)
        if self.reason:
            return ResourceStatus.FAILED
        return ResourceStatus.STOPPED if seen.here is None else ResourceStatus.RUNNING

    def _why_failed(self, seen: Seen) -> str:
        here = seen.here
        if here is None:
            elsewhere = seen.ours()
            if elsewhere:
                return f"{self._device.named} is mounted on {elsewhere[0].directory}, not on {self._directory}"
            return ""
        if not seen.knows(here):
            return f"{here.source} is mounted on {self._directory}, not {self._device.named}"
        if seen.disk_is_gone:
            return f"{self._device.named} has gone from this machine while it is mounted on {self._directory}"
        if here.read_only and "ro" not in self._options.split(","):
            return (
                f"{self._device.named} on {self._directory} is read-only: the disk is write-protected, or had an error"
                " (see dmesg)"
            )
        return ""

    async def _unreadable(self) -> str:
        """Read past the cache, in a process of its own: this may hang, and is then ended by the monitor's time-out."""
        commands = [["ls", "-a", self._directory]]
        if number_of(self._device.path) is not None:
            commands.append(["dd", f"if={self._device.path}", "of=/dev/null", "bs=4096", "count=1", "iflag=direct"])
        for command in commands:
            finished = await run(command)
            if finished.code != 0:
                return f"{self._device.named} can't be read: {' '.join(command)} {finished}"
            if command[0] == "dd" and finished.output.startswith("0+0 records in"):
                return f"{self._device.named} can't be read: its size is 0, as after its array has taken it away"
        return ""

    # -- stop -----------------------------------------------------------------------------------------------------

    async def stop(self) -> None:
        await self._begun.end_earlier()
        await self._unkilled.gone()
        release = Release(self._own_mounts, self._unkilled, self._asking, self._tell, self._force, self._patience)
        await release.run()
        await self._own_mounts.forget()

    async def close(self) -> None:
        return
