"""What a start of a resource left running, known by a number that its processes inherit (`hamgr.guard.descendants`).

A pid file may be removed, a session left, and the mark of the start lost with the state directory. The number proves
that something runs, and never that nothing does.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import os
import resource
import signal
import weakref
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from hamgr.guard.descendants import LEAST, VARIABLE, started
from hamgr.machine.processes import Process, find, send, still_there
from hamgr.machine.words import first_few
from hamgr.resources.resource import ResourceError, ResourceStatus

PAUSE = 0.05
"""Seconds between two looks at what is about to end."""

ANSWER = 5.0
"""Seconds for a status after a stop: one that hangs contradicts nothing."""

GRACE = 3.0
"""Seconds for a service of which the script lost sight: it may be ending all the same."""

WAIT_SHARE = 0.5
"""Of the time that is left, for a service that ends after its stop."""

KILL_WAIT = 1.0
"""Seconds for what was killed to be gone."""

TERM_SHARE = 0.7
"""Of the time that is left, for who was asked to end by SIGTERM. SIGKILL follows."""

SHOWN = 3
"""Processes that an explanation names."""

Found = dict[str, set[int]]
Status = Callable[[], Awaitable[ResourceStatus]]


@dataclass(slots=True)
class _Looks:
    """begun: how many. latest: which of them ended last, and found this."""

    turn: asyncio.Lock = field(default_factory=asyncio.Lock)
    begun: int = 0
    latest: int = 0
    found: Found = field(default_factory=dict)


_looks: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Looks] = weakref.WeakKeyDictionary()


async def _looked() -> Found:
    """All that was started here. A look takes a while: one serves all who asked before it began."""
    looks = _looks.setdefault(asyncio.get_running_loop(), _Looks())
    before = looks.begun
    async with looks.turn:
        if looks.latest <= before:
            looks.begun = number = looks.begun + 1
            looks.found = await asyncio.to_thread(started)
            looks.latest = number
        return looks.found


@contextlib.contextmanager
def inheriting(number: int, environment: Mapping[str, str]) -> Iterator[Mapping[str, str]]:
    """What is started meanwhile, with the environment that this gives, can be found by the number; 0: by none."""
    if not number:
        yield environment
        return
    soft, hard = resource.getrlimit(resource.RLIMIT_RTTIME)
    with contextlib.suppress(ValueError, OSError):  # who set a limit of his own has his reasons
        resource.setrlimit(resource.RLIMIT_RTTIME, (number, hard))
    try:
        yield {**environment, VARIABLE: str(number)}
    finally:
        resource.setrlimit(resource.RLIMIT_RTTIME, (soft, hard))


def disown() -> None:
    """What we start for ourselves, as the guard, must not count as a part of the service from which we were started."""
    os.environ.pop(VARIABLE, None)
    soft, hard = resource.getrlimit(resource.RLIMIT_RTTIME)
    if soft >= LEAST:
        resource.setrlimit(resource.RLIMIT_RTTIME, (hard, hard))


class Descendants:
    """mark: the path of the resource's mark, which no other resource on this machine has."""

    def __init__(self, mark: Path) -> None:
        disown()
        digest = hashlib.blake2s(str(mark).encode(), digest_size=6).digest()
        self.number = LEAST | int.from_bytes(digest)
        """For `inheriting`."""
        self._ran = True
        self._seen = False

    async def look(self) -> None:
        """While it runs: only of a service that was seen can be said that it is gone."""
        self._seen = False
        with contextlib.suppress(OSError, RuntimeError):  # a machine at its limits shows nobody
            self._seen = bool(await self.alive())

    async def gone(self) -> bool:
        """What the last start brought up was seen, and nothing of it lives."""
        return self._seen and not await self.alive()

    @property
    def lost(self) -> bool:
        """The script did not say *running* when it was asked last."""
        return not self._ran

    async def alive(self) -> list[Process]:
        """The oldest first."""
        pids = (await _looked()).get(str(self.number), ())
        found = [process for pid in pids if (process := find(pid)) is not None and process.alive]
        return sorted(found, key=lambda process: (process.started, process.pid))

    def hears(self, told: ResourceStatus) -> ResourceStatus:
        """To be told each answer of the script, and of a start that succeeded."""
        self._ran = told is ResourceStatus.RUNNING
        return told

    async def stop(self, stop: Callable[[], Awaitable[None]], status: Status, until: float, *, begun: bool) -> None:
        """Run a stop, and believe that it did its work if nothing says the contrary. until: by the loop's clock. begun:
        no stop came after the last start: what an earlier one left is none of our business.

        Raises ResourceError. A script that says "stopped" while its service lives has lost sight of it, and its stop
        ends nothing: that is done here. One that said "running" until its stop knows what it leaves on purpose.
        """
        lost, before = self.lost, await self.alive() if begun else []
        await stop()
        now = asyncio.get_running_loop().time()
        soon = min(until, now + GRACE) if lost else now + (until - now) * WAIT_SHARE
        if await _ceased(status, before, soon) or not (lost or self._ran):
            return
        await end(before, until)
        if not await _ceased(status, before, until):
            raise ResourceError("its stop succeeded, but its status still says that it runs")

    async def left(self) -> str:
        """Who still runs, for people; "" if nobody is known."""
        return named(await self.alive())


async def _ceased(status: Status, before: Sequence[Process], until: float) -> bool:
    """Wait until a service that was told to end has ended: its status does not say that it runs, nor do all of its main
    processes live. before: all that were known to live before the stop."""
    clock = asyncio.get_running_loop().time
    main = [process for process in before if process.pid == process.session] or before
    runs = False
    while True:
        if before and all(map(_is_corpse, before)):
            return True  # for a status that looks at the number of a process it still runs
        patience = min(ANSWER, max(PAUSE, until - clock()))
        try:
            async with asyncio.timeout(patience):
                runs = await status() is ResourceStatus.RUNNING
        except TimeoutError:
            # When there was no time for another answer, the last one holds.
            runs = runs and patience < ANSWER
        except ResourceError:
            runs = False
        if not runs and not (main and all(map(still_there, main))):
            return True
        if clock() >= until:
            return False
        await asyncio.sleep(PAUSE)


def _is_corpse(process: Process) -> bool:
    """It has ended, and its parent has not looked after it yet (wait(2)); in some containers nobody ever does."""
    now = find(process.pid)
    return now is not None and not now.alive and now.started == process.started


async def end(processes: Sequence[Process], until: float) -> None:
    """Raises ResourceError if one hangs in the kernel."""
    clock = asyncio.get_running_loop().time
    kill_at = clock() + (until - clock()) * TERM_SHARE
    for process in processes:
        send(process, signal.SIGTERM)
    while left := [process for process in processes if still_there(process)]:
        if clock() >= max(until, kill_at + KILL_WAIT):
            raise ResourceError(f"{named(left)} was killed, but hangs in the kernel: check its disk")
        if clock() >= kill_at:
            for process in left:
                send(process, signal.SIGKILL)
        await asyncio.sleep(PAUSE)


def named(processes: Sequence[Process]) -> str:
    return first_few(processes, SHOWN)
