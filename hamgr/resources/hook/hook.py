"""A resource without a check: its state is what hamgr last did with it since the boot."""

from __future__ import annotations

import asyncio
import contextlib
import enum
import shlex
from concurrent.futures import ThreadPoolExecutor

from hamgr.config.model import ResourceConfig
from hamgr.core.effects import Kind
from hamgr.guard import orders
from hamgr.resources.execution import KILL_WAIT, Unkilled, run
from hamgr.resources.program_options import environment, words
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.start_marks import DISK_WAIT, Begun, StartMark, machine_life


class State(enum.StrEnum):
    """BEGUN: a start or a stop began and did not succeed. RESERVE: stopped, and `reserve` has run."""

    STOPPED = ""
    BEGUN = "begun"
    STARTED = "started"
    RESERVE = "reserve"


GUARDS_STOP = f"""{{ read -r life; read -r state; }} <"$HAMGR_MARK" &&
case "$life/$state" in "$HAMGR_LIFE/{State.BEGUN}" | "$HAMGR_LIFE/{State.STARTED}") ;; *) exit 0 ;; esac
printf '%s\\n{State.BEGUN}\\n' "$HAMGR_LIFE" 1<>"$HAMGR_MARK"
"""
"""The guard has the same orders on every node, so the mark decides. The next hamgrd must not find the hook started."""

CLEARING_UP = KILL_WAIT + DISK_WAIT
"""Seconds before its time-out at which a command is killed: the group must not see a late stop, which means fencing."""

CONSEQUENCES = {
    "start": "The group starts anyway. With strict = true, it would fail",
    "stop": (
        "Another node may start the group anyway, so check that this node has given up its role. With strict = true, "
        "this node would be fenced"
    ),
    "reserve": "hamgr does not repeat the command. Check that this node is ready to take over",
}

_disk = ThreadPoolExecutor(1, "hook-marks")
"""One thread, so that a slow disk gets the states in their order."""


class Hook:
    """Options: as `hamgr.resources.hook.kind` declares them."""

    def __init__(self, config: ResourceConfig, surroundings: Surroundings) -> None:
        self._config = config
        self._around = surroundings
        self._strict = config.options.get("strict") is True
        self._mark = StartMark(surroundings, f"{config.name}.hook")
        self._process_mark = StartMark(surroundings, f"{config.name}.command")
        self._earlier = Begun(self._process_mark)
        self._unkilled = Unkilled()
        self._began_in_maintenance = surroundings.hands_off()
        self._known: State | None = None
        self._presumed = False
        self.reason = ""

    def emergency(self) -> list[orders.Order]:
        script = f"{GUARDS_STOP}exec {shlex.join(words(self._config, 'stop'))}"
        told = {"HAMGR_MARK": str(self._mark.path), "HAMGR_LIFE": machine_life(), "HAMGR_HOOK": script}
        # The guard logs the command, so the script is in a variable. Its arguments may hold a password.
        command = ["/bin/sh", "-c", 'eval "$HAMGR_HOOK"', "hook", self._config.name]
        return [
            (orders.SESSION, str(self._process_mark.path)),
            orders.run(self._config.stop_timeout, (environment(self._config) | told).items(), command),
        ]

    async def prepare(self) -> None:
        await asyncio.to_thread(self._mark.reserve)
        await self._earlier.reserve()

    async def status(self) -> ResourceStatus:
        state = await self._state()
        self.reason = "its last start or stop was not completed" if state is State.BEGUN else ""
        if self.reason:
            return ResourceStatus.FAILED
        return ResourceStatus.RUNNING if state is State.STARTED else ResourceStatus.STOPPED

    async def start(self) -> None:
        until = _deadline(self._config.start_timeout)
        if not await self._become(State.BEGUN):
            raise ResourceError(f"{self._mark.path} can't be written")
        await self._do("start", until)
        await self._become(State.STARTED)

    async def stop(self) -> None:
        until = _deadline(self._config.stop_timeout)
        with contextlib.suppress(ResourceError):  # in doubt, it was started
            if await self.status() is ResourceStatus.STOPPED:
                return
        await self._become(State.BEGUN)
        await self._do("stop", until)
        await self._become(State.STOPPED)

    async def close(self) -> None:
        return

    async def presume(self, started: bool) -> None:
        self._presumed = False
        with contextlib.suppress(ResourceError):  # the status reports it
            self._presumed = started and await self._state() is State.STOPPED

    async def adopt(self) -> None:
        if self._presumed:
            await self._become(State.STARTED)

    @property
    def owes_reserve(self) -> bool:
        return "reserve" in self._config.options and self._known is State.STOPPED

    async def reserve(self) -> None:
        await self._do("reserve", _deadline(self._config.start_timeout))
        await self._become(State.RESERVE)

    async def _state(self) -> State:
        if self._known is None:
            text = await asyncio.to_thread(self._mark.read)
            if text == State.RESERVE and not self._began_in_maintenance:
                text = State.STOPPED  # the group may have moved while no hamgrd ran here
            self._known = State(text) if text in tuple(State) else State.BEGUN
        return State.STARTED if self._presumed else self._known

    async def _become(self, state: State) -> bool:
        self._known, self._presumed = state, False
        return await _written(self._mark, state)

    async def _do(self, action: str, until: float) -> None:
        problem = await self._problem_of(words(self._config, action), until)
        if not problem:
            return
        if self._strict and action != "reserve":
            raise ResourceError(problem)
        where = f"hook {self._config.name} of {self._around.group} on {self._around.node}"
        text = f"the {action} command of {where} failed: {problem}. {CONSEQUENCES[action]}"
        self._around.tell(Kind.GROUP_FAILED, text)  # alerts do not send a warning by default

    async def _problem_of(self, command: list[str], until: float) -> str:
        """Run it; "" if it succeeded. It notes its process, so that the guard or the next hamgrd can end it."""
        program = command[0] if command else "an earlier command"  # the arguments may hold a password
        try:
            async with asyncio.timeout_at(until):
                await self._earlier.end_earlier()
                if not command:
                    return ""
                # A stop must also run when the disk is broken.
                noted = [str(self._process_mark.path), machine_life()] if await _written(self._process_mark, "") else []
                finished = await run(command, environment(self._config), unkilled=self._unkilled, noted=noted)
        except TimeoutError:
            return f"{program} did not end in time and was killed"
        except ResourceError as error:
            return str(error)
        # The guard must not kill what the command left running on purpose.
        _disk.submit(self._process_mark.clear)
        return f"{program} {finished}" if finished.code else ""


def _deadline(timeout: float) -> float:
    return asyncio.get_running_loop().time() + max(timeout - CLEARING_UP, timeout / 2)


async def _written(mark: StartMark, text: str) -> bool:
    try:
        async with asyncio.timeout(DISK_WAIT):
            await asyncio.shield(asyncio.wrap_future(_disk.submit(mark.write, text)))
    except (ResourceError, TimeoutError):
        return False
    return True
