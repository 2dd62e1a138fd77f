"""A service that is started, stopped and asked by a command each, and known by the exit codes of the third.

Two codes are answers; all others may come from a program that is itself broken. Of those some say "dead": they are
believed when hamgr knows of nothing that it started and that could still run.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping, Sequence

from hamgr.config.model import ResourceConfig
from hamgr.guard import orders
from hamgr.resources.descendants import ANSWER
from hamgr.resources.execution import CantRun, Unkilled, run
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.start_marks import Begun, StartMark

RUNNING = 0

PATIENCE_SHARE = 0.9
"""Of the stop time-out: so that the reason is told, and not only that the time was up."""


class ThreeCommands:
    """commands: by "start", "stop" and "status". meanings: of other codes of the status, in words. dead_codes: those of
    them that say that it does not run."""

    def __init__(
        self,
        config: ResourceConfig,
        commands: Mapping[str, Sequence[str]],
        environment: Mapping[str, str],
        stopped_code: int,
        surroundings: Surroundings,
        meanings: Mapping[int, str],
        dead_codes: Collection[int] = (),
    ) -> None:
        self._commands = commands
        self._environment = environment
        self._stopped_code = stopped_code
        self._meanings = meanings
        self._dead_codes = dead_codes
        self._stop_timeout = config.stop_timeout
        self._begun = Begun(StartMark(surroundings, config.name))
        self._unkilled = Unkilled()
        self.reason = ""

    def emergency(self) -> list[orders.Order]:
        return [orders.run(self._stop_timeout, self._environment.items(), self._commands["stop"])]

    async def prepare(self) -> None:
        await self._begun.reserve()

    async def start(self) -> None:
        async with self._begun.start() as noted:
            await self._do("start", noted)

    async def stop(self) -> None:
        await self._begun.end_earlier()
        until = asyncio.get_running_loop().time() + self._stop_timeout * PATIENCE_SHARE
        begun = not await self._begun.is_over()
        try:
            await self._begun.descendants.stop(self._stop, self._asked, until, begun=begun)
        except CantRun:
            if not await self._begun.nothing_can_run():
                raise
        await self._begun.over()

    async def _stop(self) -> None:
        """One that fails because there is nothing to stop has not failed."""
        descendants, lost = self._begun.descendants, self._begun.descendants.lost
        try:
            await self._do("stop")
        except CantRun:
            raise
        except ResourceError:
            # Of what the script had lost sight of, the rest is ended by hamgr, as after a stop that succeeded.
            if await self._answer() is not ResourceStatus.STOPPED or (not lost and await descendants.alive()):
                raise

    async def _answer(self) -> ResourceStatus:
        """What the command says; one that hangs says nothing."""
        try:
            async with asyncio.timeout(ANSWER):
                return await self._asked()
        except TimeoutError:
            return ResourceStatus.FAILED

    async def status(self) -> ResourceStatus:
        try:
            told = await self._asked()
        except CantRun as error:
            if not await self._begun.nothing_can_run():
                raise
            self.reason = str(error)
            return ResourceStatus.STOPPED
        if hindrance := self._unkilled.reason or await self._begun.hindrance():
            self.reason = hindrance
            return ResourceStatus.FAILED
        if told is ResourceStatus.RUNNING:
            await self._begun.found_running()
        elif told is ResourceStatus.STOPPED and (left := await self._begun.left()):
            self.reason = f"{' '.join(self._commands['status'])} says that it is stopped, but it left {left} running"
            return ResourceStatus.FAILED
        return told

    async def _asked(self) -> ResourceStatus:
        """What the command for it says."""
        finished = await run(self._commands["status"], self._environment)
        self.reason = ""
        if finished.code in (RUNNING, self._stopped_code):
            told = ResourceStatus.RUNNING if finished.code == RUNNING else ResourceStatus.STOPPED
            return self._begun.descendants.hears(told)
        meaning = f" ({self._meanings[finished.code]})" if finished.code in self._meanings else ""
        self.reason = f"{' '.join(self._commands['status'])} {finished.how}{meaning}{finished.said}"
        if finished.code in self._dead_codes and await self._begun.gone():
            return self._begun.descendants.hears(ResourceStatus.STOPPED)
        return ResourceStatus.FAILED

    async def _do(self, action: str, noted: Sequence[str] = ()) -> None:
        number = self._begun.descendants.number if action == "start" else 0
        command, changes = self._commands[action], self._unkilled
        finished = await run(command, self._environment, unkilled=changes, noted=noted, number=number)
        if finished.code != 0:
            raise ResourceError(f"{' '.join(self._commands[action])} {finished}")

    async def close(self) -> None:
        return
