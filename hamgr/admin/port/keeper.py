"""Keeps the port's process running, from within hamgrd. Whatever goes wrong with it is only a warning."""

from __future__ import annotations

import asyncio
import json
import logging
import pickle
import re
import sys
from collections.abc import Callable
from contextlib import suppress

from hamgr.admin.port.settings import LOG, Settings
from hamgr.machine.spawn import by_shell

log = logging.getLogger(__name__)

FIRST_PAUSE, LONGEST_PAUSE = 0.5, 30.0
"""Seconds before a process that ended is started again."""

LAST_ANSWERS = 1.0
"""Seconds in which the process must end. The answer to a push is still on its way when hamgrd restarts."""


class PortKeeper:
    def __init__(self, settings: Settings, tell: Callable[[str], None]) -> None:
        self._settings = settings
        self._tell = tell
        self._warning = ""
        self._task: asyncio.Task[None] | None = None

    def warnings(self) -> tuple[str, ...]:
        return (self._warning,) if self._warning else ()

    def start(self) -> None:
        self._task = asyncio.create_task(self._keep(), name="admin port")

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def _keep(self) -> None:
        clock, pause = asyncio.get_running_loop().time, FIRST_PAUSE
        while True:
            began = clock()
            try:
                why = f"ended with code {await self._one_life()}"
            except (OSError, RuntimeError, ValueError) as error:
                why = f"failed ({error})"
            self._warn(f"the admin port of {self._settings.node} is closed: its process {why}; hamgrd starts it again")
            if clock() - began > LONGEST_PAUSE:
                pause = FIRST_PAUSE
            await asyncio.sleep(pause)
            pause = min(2 * pause, LONGEST_PAUSE)

    async def _one_life(self) -> int:
        command, pipe = by_shell([sys.executable, "-m", "hamgr.admin.port.process"]), asyncio.subprocess.PIPE
        process = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, start_new_session=True)
        assert process.stdin is not None
        assert process.stdout is not None
        patience = 0.0  # a process that is still starting owes no answers
        try:
            process.stdin.write(pickle.dumps(self._settings))
            async for line in process.stdout:
                patience = LAST_ANSWERS
                kind, text = json.loads(line)
                if kind == LOG:
                    log.info("admin port: %s", text)
                else:
                    self._warn(text)
            return await process.wait()
        finally:
            process.stdin.close()
            if not await _ends(process, patience):
                with suppress(ProcessLookupError):
                    process.kill()
                await _ends(process, LAST_ANSWERS)

    def _warn(self, text: str) -> None:
        before, self._warning = self._warning, text
        if text and re.sub(r"\d", "", text) != re.sub(r"\d", "", before):  # some texts show the clock
            self._tell(text)


async def _ends(process: asyncio.subprocess.Process, seconds: float) -> bool:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await process.wait()
    return process.returncode is not None
