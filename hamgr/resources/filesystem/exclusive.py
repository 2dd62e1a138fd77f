"""Asks the kernel whether a disk is free: only one at a time may open it exclusively (open(2), O_EXCL).

Whoever has it mounted, swaps on it, or built multipath, LVM or RAID on it, holds it so. Opening may hang with the disk,
so a process of its own does it, only to read.
"""

from __future__ import annotations

import asyncio
import errno
import os
import sys
from collections.abc import Collection
from dataclasses import dataclass

from hamgr.machine.disks import Number, is_here, path_of, shown
from hamgr.resources.execution import Unkilled, run
from hamgr.resources.resource import ResourceError

ASK = """
import os, sys
for path in sys.argv[1:]:
    try:
        os.close(os.open(path, os.O_RDONLY | os.O_EXCL))
        print(0)
    except OSError as error:
        print(error.errno)
"""

NOT_ASKED = (errno.EPERM, errno.EACCES, errno.ENOENT, errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EINTR)
"""These come before the kernel looks who has the disk. All others but EBUSY come after that, from the driver: as ENXIO
of a disk that is offline, or EMEDIUMTYPE of a DRBD that is not primary. They mean that nobody has it."""

ANSWER_BYTES = 4096


@dataclass(frozen=True, slots=True)
class Answer:
    """held: those that somebody has. unknown: why it can't be told of the others; "" if it can."""

    held: frozenset[Number] = frozenset()
    unknown: str = ""

    @property
    def free(self) -> bool:
        return not self.held and not self.unknown


async def ask(numbers: Collection[Number], known: str, seconds: float, asking: Unkilled) -> Answer:
    """known: a path that may lead to one of them. asking: what hangs of earlier questions."""
    here = {number: path_of(number, known) for number in sorted(numbers) if is_here(number)}
    missing = [number for number, path in here.items() if not path]
    if missing:
        return Answer(unknown=f"{shown(missing)} has no device file in /dev")
    if not here:
        return Answer()
    if asking.reason:
        return Answer(unknown=asking.reason)
    try:
        async with asyncio.timeout(seconds):
            command = [sys.executable, "-I", "-S", "-c", ASK, *here.values()]
            finished = await run(command, unkilled=asking, whole=ANSWER_BYTES)
    except TimeoutError:
        return Answer(unknown=f"{shown(here)} does not answer within {seconds:g} s")
    except ResourceError as error:
        return Answer(unknown=str(error))
    codes = [int(line) for line in finished.stdout.split()]
    if finished.code != 0 or len(codes) != len(here):
        return Answer(unknown=f"the check whether {shown(here)} is free {finished}")
    held = frozenset(number for number, code in zip(here, codes, strict=True) if code == errno.EBUSY)
    unasked = [
        f"{here[number]}: {os.strerror(code)}" for number, code in zip(here, codes, strict=True) if code in NOT_ASKED
    ]
    return Answer(held, "; ".join(unasked))
