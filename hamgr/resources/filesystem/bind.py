"""A bind mount. It owns one mount, and not the disk: that may be the machine's root file system.

So a stop leaves the disk's other mounts and their users alone. The `filesystem` resource proves that a disk is free.
"""

from __future__ import annotations

import asyncio
import os
from dataclasses import dataclass

from hamgr.config.model import ResourceConfig
from hamgr.guard import orders
from hamgr.machine.mounts import Mount, inner_first, mounted, top, without_links
from hamgr.machine.processes import users_below
from hamgr.resources.execution import Unkilled, run
from hamgr.resources.filesystem.eviction import Eviction, Obstacle, named
from hamgr.resources.filesystem.filesystem import PATIENCE_SHARE
from hamgr.resources.program_options import ENVIRONMENT
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.start_marks import Begun, StartMark

WITHOUT_US = """
while top=$(findmnt -rn -o ID,MAJ:MIN -M "$0" | tail -n 1) && [ -n "$top" ] &&
    { grep -qsxF "$top" "$2" || [ "$1" -ef "$0" ]; }; do
  mount --make-rslave "$0" && umount -R -- "$0" || sleep 0.2
done"""
"""For the guard, with directory, source and mark. The directory may be a partition of the machine, which must stay."""


@dataclass(frozen=True, slots=True)
class _Seen:
    """source, directory: without links. right: the mounts on the directory that show the source. ours: also the one
    that showed it earlier, before the source was removed or its disk was unmounted."""

    mounts: list[Mount]
    source: str
    directory: str
    right: list[Mount]
    ours: list[Mount]


class Bind:
    """Options: source, directory, options, force_unmount."""

    def __init__(self, config: ResourceConfig, surroundings: Surroundings) -> None:
        self._source = str(config.options["source"])
        self._directory = os.path.normpath(str(config.options["directory"]))
        self._options = ",".join(filter(None, ("bind", str(config.options.get("options", "")))))
        self._force = config.options.get("force_unmount", True) is True
        self._patience = config.stop_timeout * PATIENCE_SHARE
        self._tell = surroundings.tell
        self._begun = Begun(StartMark(surroundings, config.name))
        self._mark = StartMark(surroundings, f"{config.name}.mount")
        self._known: str | None = None
        self._unkilled = Unkilled()
        self.reason = ""

    def emergency(self) -> list[orders.Order]:
        command = ["/bin/sh", "-c", WITHOUT_US, self._directory, self._source, str(self._mark.path)]
        return [orders.run(self._patience, ENVIRONMENT.items(), command)]

    async def prepare(self) -> None:
        await self._begun.reserve()
        await asyncio.to_thread(self._mark.reserve)

    async def start(self) -> None:
        await self._unkilled.gone()
        seen = await self._look()
        if not seen.ours:
            await asyncio.to_thread(self._make_directory, seen)
            async with self._begun.start() as noted:
                command = ["mount", "-o", self._options, self._source, self._directory]
                finished = await run(command, unkilled=self._unkilled, noted=noted)
            if finished.code != 0:
                raise ResourceError(f"mount of {self._source} on {self._directory} {finished}")
            # Whatever the kernel calls it, a stop must remove what mount(8) has mounted for us.
            if (new := top(mounted(), seen.directory)) is not None and new not in seen.mounts:
                await self._remember(new)
        if await self.status() is not ResourceStatus.RUNNING:
            raise ResourceError(self.reason or f"mount ended with 0, but {self._directory} has nothing mounted on it")

    def _make_directory(self, seen: _Seen) -> None:
        if _inside(seen.source, seen.directory):
            raise ResourceError(f"the mount on {self._directory} would hide its own source {self._source}")
        # The source is never created: the service would start without its data.
        if not os.path.exists(self._source):
            raise ResourceError(f"{self._source} does not exist: does the group mount its file system first?")
        try:
            if os.path.isdir(self._source):
                os.makedirs(self._directory, exist_ok=True)
        except OSError as error:
            raise ResourceError(f"can't create the directory {self._directory}: {error.strerror}") from error

    async def status(self) -> ResourceStatus:
        seen = await self._look()
        self.reason = self._unkilled.reason or await self._begun.hindrance()
        if seen.ours and top(seen.mounts, seen.directory) not in seen.right:
            self.reason = f"the mount on {self._directory} no longer shows {self._source}"
        if self.reason:
            return ResourceStatus.FAILED
        if not seen.ours:
            return ResourceStatus.STOPPED
        await self._remember(seen.right[-1])
        return ResourceStatus.RUNNING

    async def _remember(self, mount: Mount) -> None:
        if self._known != _numbers(mount):
            self._known = _numbers(mount)
            await self._mark.write_if_it_can(lambda: self._mark.write(_numbers(mount)))

    async def _look(self) -> _Seen:
        if self._known is None:
            self._known = await asyncio.to_thread(self._mark.read)
        mounts = mounted()
        points = {mount.directory for mount in mounts}
        source = await asyncio.to_thread(without_links, self._source, points)
        directory = await asyncio.to_thread(without_links, self._directory, points)
        here = [mount for mount in mounts if mount.directory == directory]
        right = [] if _inside(source, directory) else [mount for mount in here if _shows(mount, source, mounts)]
        ours = [mount for mount in here if mount in right or _numbers(mount) == self._known]
        return _Seen(mounts, source, directory, right, ours)

    async def stop(self) -> None:
        await self._begun.end_earlier()
        await self._unkilled.gone()
        await Eviction(self._tell, self._force, self._patience).run(self._unmount)
        self._known = ""
        await self._mark.forget()

    async def _unmount(self, seconds_left: float) -> Obstacle | None:
        while (seen := await self._look()).ours:
            target = inner_first(seen.mounts, seen.ours[-1])[0]
            # Else an unmount below the directory would also happen below the source (mount_namespaces(7)).
            finished = await run(["mount", "--make-rslave", seen.directory], unkilled=self._unkilled)
            if finished.code == 0:
                finished = await run(["umount", target.directory], unkilled=self._unkilled)
            if finished.code != 0:
                users = await asyncio.to_thread(users_below, target)
                why = f"{target.directory} can't be unmounted: umount {finished}; {named(users)}"
                return Obstacle(f"{target.directory} is busy", why, users)
        return None

    async def close(self) -> None:
        return


def _numbers(mount: Mount) -> str:
    """As findmnt(8) prints them, for the guard."""
    return f"{mount.id} {mount.device[0]}:{mount.device[1]}"


def _inside(path: str, directory: str) -> bool:
    return f"{path}/".startswith(directory.rstrip("/") + "/")


def _shows(mount: Mount, source: str, mounts: list[Mount]) -> bool:
    """The kernel lists a bind mount by its disk and by the source's path on that disk."""
    around = [one for one in reversed(mounts) if _inside(source, one.directory)]
    if not around:  # a chroot does not list the mount that it lies in
        return mount.root.endswith(source)
    holder = max(around, key=lambda one: len(one.directory))
    root = os.path.normpath(os.path.join(holder.root, os.path.relpath(source, holder.directory)))
    return (mount.device, mount.root) == (holder.device, root)
