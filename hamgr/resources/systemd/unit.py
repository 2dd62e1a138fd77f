"""A unit of systemd: a service, or anything else that systemd starts and stops, ordered over D-Bus."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from hamgr.config.model import ResourceConfig
from hamgr.guard import orders
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.start_marks import StartedNames, StartMark
from hamgr.resources.systemd import drop_ins
from hamgr.resources.systemd.dbus import CallFailed
from hamgr.resources.systemd.unit_names import full_name
from hamgr.resources.systemd.unit_parts import Sight, whole_of
from hamgr.resources.systemd.unit_timeouts import DAEMON
from hamgr.resources.systemd.units import DOWN, UP, Places, Unit, Units, join, leave

log = logging.getLogger(__name__)

NOT_LOADED: Final = {
    "not-found": "systemd knows no such unit",
    "masked": "it is masked; `systemctl unmask` allows it again",
    "bad-setting": "its unit file has a bad setting; see `systemctl status`",
    "error": "its unit file can't be read; see `systemctl status`",
}
"""Of LoadState: what can't be started, and why."""

COMING: Final = ("start", "restart", "reload-or-start", "verify-active")
"""Types of jobs after which a unit runs."""

SETTLE = 2.0
"""Seconds for which a unit that is on its way up or down is waited for, when it is asked for its status."""

LOOK_PAUSE = 0.05
"""Seconds between two looks meanwhile."""

WITHDRAW = 1.0
"""Seconds to wait for systemd to have taken a withdrawal: whoever cancels a start waits for us."""

BLOCKED = 0.1
"""Seconds after which a stop that waits for hamgrd's own end is ordered to wait no longer."""

STOPS = 2
"""Rounds of a stop: in the last moment of a timer its job may have been started once more."""

ENDED = "it did its work and ended (a oneshot counts as running with RemainAfterExit=yes only)"

SHOWN = 3
"""Processes that an explanation names."""


class Systemd:
    """Options: unit, leftovers ("fail": a stopped unit of which processes still run has failed; or "ignore").

    Stopped means that the unit, its parts (`unit_parts`), and all that a start here brought up are down, however they
    are called now.
    """

    def __init__(self, config: ResourceConfig, surroundings: Surroundings, places: Places | None = None) -> None:
        self._name = full_name(str(config.options["unit"]))
        self._leftovers = str(config.options.get("leftovers", "fail"))
        self._settle = min(SETTLE, config.monitor_timeout / 2)
        self._mark = StartMark(surroundings, config.name)
        self._started = StartedNames(self._mark)
        self._places = places or Places()
        self._units: Units | None = None
        self._followed: set[str] = set()
        self._failed: Callable[[str], None] = _nobody
        self._telling: asyncio.Task[None] | None = None
        self._untold = False
        self._unmet = False
        self.reason = ""

    def emergency(self) -> list[orders.Order]:
        """The mark tells the guard of the other units; what they are is not known before the start."""
        return [(*orders.unit(self._name), str(self._mark.path))]

    def watch(self, failed: Callable[[str], None]) -> None:
        self._failed = failed

    async def prepare(self) -> None:
        """Written long before the first start: to read it takes systemd a moment."""
        await self._started.reserve()
        units = self._joined()
        names = [self._name]
        try:
            now = await self._look()
            names = [now.unit.name, *now.whole.lasting]
            await self._follow(now)
        except ResourceError as error:
            log.warning("systemd unit %s: %s; hamgr looks again when the group starts", self._name, error)
            units.unsure = True
        units.ours.update(names)
        for name in names:
            try:
                if drop_ins.write(self._places.drop_ins, name, name == names[0] and name.endswith(".service")):
                    units.reload_soon()
            except OSError as error:
                log.warning("systemd unit %s: can't write its drop-in %s: %s", name, drop_ins.DROP_IN, error)

    def _joined(self) -> Units:
        if self._units is None:
            self._units = join(self._places)
        return self._units

    async def _follow(self, now: Sight) -> None:
        units = self._joined()
        for name in {unit.name for unit in now.steady} - self._followed:
            await units.follow(name, self._changed)
            self._followed.add(name)

    # -- operations ---------------------------------------------------------------------------------------------

    async def start(self) -> None:
        units = self._joined()
        try:
            await units.reloaded()
        except CallFailed as error:
            log.warning("systemd unit %s: systemd does not read its drop-in: %s", self._name, error)
        before = await self._look()
        unit = before.unit
        if unit.load in NOT_LOADED:
            raise ResourceError(f"{unit.name} can't be started: {NOT_LOADED[unit.load]}")
        await self._follow(before)
        await units.forget_failures(unit.name)
        idle = await self._idle(before.whole.pulls)
        await self._started.add([unit.name, *before.whole.lasting])
        try:
            result = await units.carry_out("StartUnit", unit.name, "replace")
        except CallFailed as error:
            raise ResourceError(f"{unit.name} can't be started: {error}") from error
        except asyncio.CancelledError:
            await self._withdraw(units, unit)
            raise
        await self._started.add(set(idle) - set(await self._idle(idle)))
        now = await self._look()
        if now.unit.active not in UP:
            why = await self._why(now.unit) or (ENDED if result == "done" else f"its job ended with {result!r}")
            raise ResourceError(f"{unit.name} did not start: {why}; see journalctl -u {unit.name}")
        await self._follow(now)
        if missing := await self._missing(now):
            raise ResourceError(missing)

    async def _idle(self, names: Sequence[str]) -> list[str]:
        """Of what a target starts, and leaves to itself: what does not run."""
        if not self._name.endswith(".target") or not names:
            return []
        return [unit.name for unit in await self._joined().look(*names) if unit.active in DOWN]

    async def _withdraw(self, units: Units, before: Unit) -> None:
        """Nothing of a start that is given up may come up later: what it began is stopped, unless it ran before.

        (To cancel the job is not enough: the unit would go on with what it does.)
        """
        if before.active in UP:
            return
        try:
            async with asyncio.timeout(WITHDRAW):
                await units.order("StopUnit", before.name, "replace")
        except (TimeoutError, CallFailed, ResourceError) as error:
            log.warning("systemd unit %s: can't cancel its start: %s", self._name, error)

    async def stop(self) -> None:
        units = self._joined()
        now = await self._look()
        for _ in range(STOPS):
            # Ordered at once, the trigger first: systemd then stops them in their own order.
            going = [unit for unit in now.all if unit.active not in DOWN or unit.job_type]
            if not going:
                break
            await asyncio.gather(*(self._stopped(units, unit.name) for unit in going))
            now = await self._look()
        if up := next((unit for unit in now.all if unit.active not in DOWN), None):
            raise ResourceError(f"{up.name} did not stop: it is {up.active} ({up.sub})")
        if left := await self._left(now):
            raise ResourceError(left)
        await self._started.forget()

    async def _stopped(self, units: Units, name: str) -> None:
        try:
            if not await self._leaving(units):
                await units.carry_out("StopUnit", name, "replace")
            else:
                try:
                    async with asyncio.timeout(BLOCKED):
                        await units.carry_out("StopUnit", name, "replace")
                except TimeoutError:
                    # By our drop-in it waits for hamgrd to end, and that waits for it.
                    await units.carry_out("StopUnit", name, "ignore-dependencies")
        except CallFailed as error:
            (unit,) = await units.look(name)
            if unit.active not in DOWN:
                raise ResourceError(f"{name} can't be stopped: {error}") from error

    async def _leaving(self, units: Units) -> bool:
        """Whether systemd is stopping hamgrd, alone or with everything."""
        (daemon,) = await units.look(DAEMON)
        return daemon.job_type in ("stop", "restart")

    async def status(self) -> ResourceStatus:
        now = await self._settled()
        await self._follow(now)
        unit = now.unit
        if unit.active in UP:
            await self._started.add([unit.name, *now.whole.lasting])
            self.reason = await self._missing(now)
            return ResourceStatus.FAILED if self.reason else ResourceStatus.RUNNING
        if unit.job_type in COMING and unit.name in await self._started.all():
            # Somebody restarts it by hand. It comes up, or its end is told.
            return ResourceStatus.RUNNING
        if unit.active not in DOWN or unit.job_type in COMING:
            self.reason = f"{unit.name} is {unit.active} ({unit.sub})"
            return ResourceStatus.FAILED
        if up := next((one for one in now.all if one.active not in DOWN or one.job_type in COMING), None):
            self.reason = f"{unit.name} is {unit.active}, but {up.name}, which belongs to it, is {up.active} ({up.sub})"
            return ResourceStatus.FAILED
        if left := await self._left(now):
            self.reason = left
            return ResourceStatus.FAILED
        self.reason = await self._why(unit) or f"{unit.name} is {unit.active}"
        return ResourceStatus.STOPPED

    async def _settled(self) -> Sight:
        """What is, after it has come up or down, if that takes a moment only."""
        clock = asyncio.get_running_loop().time
        until = clock() + self._settle
        while True:
            now = await self._look()
            # One that is dead and waits for its next try is an answer.
            moves = any(_moves(unit) and unit.sub != "auto-restart" for unit in now.steady)
            if not moves or clock() >= until:
                return now
            await asyncio.sleep(LOOK_PAUSE)

    async def close(self) -> None:
        if self._telling is not None:
            self._telling.cancel()
        if self._units is not None:
            self._units.forget(self._changed)
            units, self._units = self._units, None
            self._followed.clear()
            await leave(units)

    # -- what is true -------------------------------------------------------------------------------------------

    async def _look(self) -> Sight:
        units = self._joined()
        whole = await whole_of(units, await units.find(self._name))
        known = {whole.unit.name, *(part.unit.name for part in whole.parts)}
        others = [name for name in await self._started.all() if name not in known]
        return Sight(whole, tuple(await units.look(*others)) if others else ())

    async def _missing(self, now: Sight) -> str:
        """Which part of a unit that is up does not work any more; "" if none is known."""
        for unit in now.gone:
            if unit.job_type not in COMING:
                why = await self._why(unit)
                return f"{unit.name}, which belongs to {now.unit.name}, is {unit.active}{f': {why}' if why else ''}"
        return ""

    async def _left(self, now: Sight) -> str:
        """Processes that outlived their unit (KillMode=process or none): it may still be at work."""
        if self._leftovers == "ignore":
            return ""
        for unit in now.all:
            try:
                processes = await self._joined().processes(unit.name)
            except CallFailed:
                continue  # systemd has forgotten the unit, or it is of a type that has none
            if processes:
                named = ", ".join(f"{pid} {command}" for pid, command in processes[:SHOWN])
                return f"{unit.name} is stopped, but {len(processes)} of its processes still run ({named})"
        return ""

    async def _why(self, unit: Unit) -> str:
        """What systemd knows of a unit that is down; "" if that is nothing."""
        if unit.active != "failed":
            # Most of what it knew is forgotten by now; this it told before.
            return "a Condition of its unit file does not hold" if self._unmet else ""
        units, kind = self._joined(), unit.name.rpartition(".")[2].capitalize()
        result = await units.of(unit, kind, "Result")
        status = await units.of(unit, kind, "ExecMainStatus")
        return f"{result}, status {status}" if result and status else str(result or "")

    # -- news ---------------------------------------------------------------------------------------------------

    def _changed(self, news: Mapping[str, Any]) -> None:
        if "ConditionResult" in news:
            self._unmet = not news["ConditionResult"]
        if news and news.get("ActiveState", "active") in UP:
            return
        self._untold = True
        if self._telling is None or self._telling.done():
            self._telling = asyncio.create_task(self._tell())

    async def _tell(self) -> None:
        """Say that it ended, and why; unless someone is starting it again right now: that will end one way or the
        other."""
        while self._untold:
            self._untold = False
            try:
                why = await self._why((await self._look()).unit)
                now = await self._look()
                missing = await self._missing(now) if now.unit.active in UP else ""
            except (ResourceError, CallFailed) as error:
                log.warning("systemd unit %s changed: %s", self._name, error)
                return
            unit = now.unit
            if missing:
                self._failed(missing)
            elif unit.active not in UP and unit.job_type not in COMING:
                self._failed(f"{unit.name} is {unit.active}{f': {why}' if why else ''}")


def _moves(unit: Unit) -> bool:
    """On its way up or down."""
    return unit.active not in (*UP, *DOWN) or (unit.active in DOWN and unit.job_type in COMING)


def _nobody(why: str) -> None:
    return
