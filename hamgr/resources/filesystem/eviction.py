"""Repeats an unmount until it works, and ends the processes that block it."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from hamgr.core.effects import Kind
from hamgr.machine.processes import Process, send, still_there
from hamgr.machine.words import first_few
from hamgr.resources.resource import ResourceError

TERM_SHARE = 0.4
"""Of the patience: for who was asked to end by SIGTERM. SIGKILL follows."""

PAUSE = 0.1
LONGEST_PAUSE = 1.0
"""Seconds between two tries, and looks at who still uses it."""

NAMED = 5
"""Processes that a message names."""


@dataclass(frozen=True, slots=True)
class Obstacle:
    """what: as the begin of a sentence, `/srv/data is busy`. why: the whole reason, for when it lasts. sure: False for
    users that may only look at the disk: they are ended only when nothing else has helped."""

    what: str
    why: str
    users: list[Process]
    sure: bool = True


@dataclass
class Eviction:
    """For one stop. force: end the processes. patience: seconds."""

    tell: Callable[[Kind, str], None]
    force: bool
    patience: float
    _asked: set[Process] = field(default_factory=set)

    async def run(self, attempt: Callable[[float], Awaitable[Obstacle | None]]) -> None:
        """attempt: gets the seconds that are left. Raises ResourceError if an obstacle outlasts the patience."""
        clock = asyncio.get_running_loop().time
        until = clock() + self.patience
        mercy = clock() + self.patience * TERM_SHARE
        pause = PAUSE
        while (obstacle := await attempt(until - clock())) is not None:
            users = obstacle.users
            if clock() >= until:
                raise ResourceError(obstacle.why)
            if self.force and users and (obstacle.sure or clock() >= mercy):
                self._end(obstacle, killing=clock() >= mercy)
                self._asked.update(users)
            await _until_gone(users, min(until, max(mercy, clock() + pause)), pause)
            pause = min(2 * pause, LONGEST_PAUSE)

    def _end(self, obstacle: Obstacle, *, killing: bool) -> None:
        """Ask each once to end, and kill who does not."""
        others = [process for process in obstacle.users if process.pid != os.getpid()]
        asked = [process for process in others if process in self._asked]
        new = [process for process in others if process not in self._asked]
        orders = [(signal.SIGTERM, new, "asked to end (SIGTERM)"), (signal.SIGKILL, asked if killing else [], "killed")]
        for number, processes, how in orders:
            for process in processes:
                send(process, number)
            if processes:
                self.tell(Kind.WARNING, f"{obstacle.what}: {named(processes)}; {how}")


async def _until_gone(users: list[Process], until: float, pause: float) -> None:
    """Wait until none of them is there, or the time has come; a moment in any case."""
    clock = asyncio.get_running_loop().time
    await asyncio.sleep(max(0.0, min(pause, until - clock())))
    while clock() < until and any(still_there(process) for process in users):  # noqa: ASYNC110 - others end
        await asyncio.sleep(PAUSE)


def named(users: list[Process]) -> str:
    if not users:
        return "no process uses it: look for an NFS export, a swap file or a loop device on it"
    return f"used by {listed(users)}"


def listed(processes: list[Process]) -> str:
    return first_few(processes, NAMED)
