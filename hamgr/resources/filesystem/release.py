"""Gets a disk back from whoever has it on this machine.

It is unmounted in every mount namespace, and who still uses it is ended. The kernel must then give it to us alone.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path

from hamgr.core.effects import Kind
from hamgr.machine.disks import Number, number_of, shown, to_open
from hamgr.machine.mounts import Mount, inner_first, layered_on, mounted
from hamgr.machine.processes import (
    Process,
    living_in,
    namespaces,
    openers_of,
    users_of,
    users_of_detached,
)
from hamgr.resources.execution import Unkilled, run
from hamgr.resources.filesystem import exclusive, unmounting
from hamgr.resources.filesystem.eviction import PAUSE, Eviction, Obstacle, listed, named
from hamgr.resources.filesystem.own_mounts import OwnMounts, Seen

ANSWER_WAIT = 3.0
"""Seconds for a disk to answer where it need not: one that is broken would hold up a takeover on the other nodes."""

FREE_WAIT = 1.0
"""Seconds for a disk that a probe finds in use: it may be just being looked at, as by fsck at boot."""

SWAPS = Path("/proc/swaps")


@dataclass
class Release:
    """One stop. asking: what hangs of questions to the disk. force: who uses it is ended. had: whether the resource may
    have been mounted here since the boot."""

    own_mounts: OwnMounts
    unkilled: Unkilled
    asking: Unkilled
    tell: Callable[[Kind, str], None]
    force: bool
    patience: float
    had: bool = False
    _held: frozenset[Number] = frozenset()
    _disks: set[Number] = field(default_factory=set)

    async def run(self) -> None:
        """Raises ResourceError if somebody still has it when the patience is over."""
        await Eviction(self.tell, self.force, self.patience).run(self._try)

    async def _try(self, left: float) -> Obstacle | None:
        seen = await self.own_mounts.look()
        self.had = self.had or seen.last is not None
        # A btrfs tells its other disks only as long as it is mounted.
        self._disks |= seen.disks
        while ours := seen.ours():
            self.had = True
            if obstacle := await self._unmount(seen, ours[-1]):
                return obstacle
            seen = await self.own_mounts.look()
        return await self._elsewhere(seen, max(left, PAUSE))

    async def _unmount(self, seen: Seen, mount: Mount) -> Obstacle | None:
        """What stands in the way of one mount, or at last that itself."""
        target = inner_first(seen.mounts, mount)[0]
        finished = await run(["umount", target.directory], unkilled=self.unkilled)
        if finished.code != 0:
            users = await asyncio.to_thread(users_of, target)
            why = f"{target.directory} can't be unmounted: umount {finished}; {named(users)}"
            return Obstacle(f"{target.directory} is busy", why, users)
        if target.directory != seen.directory:
            self.tell(Kind.WARNING, f"{target.source} was mounted on {target.directory} as well: unmounted")
        return None

    async def _elsewhere(self, seen: Seen, left: float) -> Obstacle | None:
        """Nothing is mounted any more, as far as this namespace shows."""
        # One that was never mounted here owes no answer.
        answer = await is_free(seen, self._disks, left if self.had else min(left, ANSWER_WAIT), self.asking)
        # A disk that was just seen in use does owe one: the last question has little time, and may get none.
        self.had = self.had or bool(answer.held)
        if self._disks and answer.free:
            return None
        if answer.held and (layers := layered_on(seen.mounts, seen.directory)):
            return await self._unmount(seen, layers[0]) or await self._elsewhere(await self.own_mounts.look(), left)
        copies = await asyncio.to_thread(copies_elsewhere, seen, self._disks, answer) if self._disks or self.had else []
        for process, mounts in copies:
            if obstacle := await self._unmount_there(process, mounts):
                return obstacle
        if copies:
            who = listed([process for process, _mounts in copies])
            text = f"{seen.device.named} was mounted in the mount namespace of {who} as well: unmounted"
            self.tell(Kind.WARNING, text)
            answer = await is_free(seen, self._disks, left, self.asking)
        if answer.free or (not answer.held and not copies and not self.had):
            return None
        self._held = answer.held or self._held
        return await asyncio.to_thread(who_has, seen, self._disks, replace(answer, held=self._held))

    async def _unmount_there(self, process: Process, mounts: list[Mount]) -> Obstacle | None:
        """In a namespace that keeps its own mounts, as a container's."""
        with contextlib.suppress(OSError):
            namespace = f"{process.pid}:{os.readlink(f'/proc/{process.pid}/ns/mnt')}"
            directories = [mount.directory for mount in mounts]
            command = [sys.executable, "-I", "-S", unmounting.__file__, namespace, *directories]
            finished = await run(command, unkilled=self.unkilled)
            where = f"{mounts[-1].directory} in the mount namespace of {process}"
            left = {one.id for one in mounted(process.pid)} & {mount.id for mount in mounts}
            if finished.code == 0 or not left:
                return None
            users = [user for mount in mounts if mount.id in left for user in await asyncio.to_thread(users_of, mount)]
            if not users and finished.code == unmounting.LOCKED:
                users = await asyncio.to_thread(living_in, process)
            return Obstacle(f"{where} is busy", f"{where} can't be unmounted: {finished.output}; {named(users)}", users)
        return None


async def is_free(seen: Seen, disks: set[Number], seconds: float, asking: Unkilled) -> exclusive.Answer:
    wanted = {number for disk in disks for number in to_open(disk)}
    return await exclusive.ask(wanted, seen.device.path, seconds, asking)


def copies_elsewhere(seen: Seen, disks: set[Number], answer: exclusive.Answer) -> list[tuple[Process, list[Mount]]]:
    """Where other mount namespaces have the resource mounted, in the order in which it can be unmounted there.

    While somebody has the disk, also overlays on the directory, as the root of a container whose layers lie there.
    """
    found = []
    for process, mounts in namespaces():
        ours = [one for one in mounts if one.device in disks or seen.knows(one)]
        ours += layered_on(mounts, seen.directory) if answer.held else []
        order = [one for mount in reversed(ours) for one in inner_first(mounts, mount)]
        if order:
            found.append((process, list(dict.fromkeys(order))))
    return found


def who_has(seen: Seen, disks: set[Number], answer: exclusive.Answer) -> Obstacle:
    """Who has a disk that no list of mounts shows."""
    what = f"{seen.device.named} is mounted nowhere, but in use"
    if not answer.held:
        why = f"{seen.device.named} is mounted nowhere, but hamgr can't tell whether it is free: {answer.unknown}"
        return Obstacle(what, why, [])
    swaps = [line.split(" ")[0] for line in SWAPS.read_text().split("\n")[1:]] if SWAPS.exists() else []
    if swap := next((path for path in swaps if number_of(path) in disks), ""):
        return Obstacle(what, f"{what} as swap space: swapoff {swap}", [])
    if seen.last is not None and seen.last.mount and (users := users_of_detached(seen.last.mount, seen.last.device)):
        return Obstacle(what, f"{what}: it was only detached (umount -l), and is {named(users)}", users)
    if users := openers_of(disks):
        return Obstacle(what, f"{what}: {shown(disks)} is {named(users)}", users, sure=False)
    why = f"{what}: no process holds {shown(answer.held)}; look for a mount namespace that has no processes"
    return Obstacle(what, why, [])


async def why_in_use(seen: Seen, asking: Unkilled, patience: float) -> str:
    """For a probe, when nothing is mounted in our namespace; "" if the disk is free.

    A disk that can't be asked, or does not answer, is no reason as long as we have mounted nothing since the boot, and
    no mount namespace shows it: that it is broken on a reserve node must not cost this node its power.
    """
    disks = set(seen.disks)
    if not disks and seen.last is None:
        return ""
    clock = asyncio.get_running_loop().time
    until = clock() + min(patience, FREE_WAIT)
    answer = await is_free(seen, disks, min(patience, ANSWER_WAIT), asking)
    while answer.held and clock() < until:
        await asyncio.sleep(PAUSE)
        answer = await is_free(seen, disks, min(patience, ANSWER_WAIT), asking)
    if answer.free and disks:
        return ""
    for process, mounts in await asyncio.to_thread(copies_elsewhere, seen, disks, answer):
        return f"{seen.device.named} is mounted on {mounts[-1].directory} in the mount namespace of {process}"
    if answer.free or (not answer.held and seen.last is None):
        return ""
    return (await asyncio.to_thread(who_has, seen, disks, answer)).why
