"""Runs one group: starts its resources in order, stops them in reverse, and watches them while they run."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import TypeVar

from hamgr.config.model import GroupConfig, ResourceConfig
from hamgr.core.cluster import GroupState
from hamgr.guard.orders import Order
from hamgr.machine.spare import NotAsked, insist, lack
from hamgr.resources.group_hooks import GroupHooks
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.resource import (
    Explaining,
    Guarded,
    Looking,
    Notified,
    Resource,
    ResourceError,
    ResourceStatus,
    Surroundings,
    Watching,
)
from hamgr.resources.start_marks import DISK_WAIT
from hamgr.resources.started_groups import StartRecord

log = logging.getLogger(__name__)

T = TypeVar("T")

ASK_AGAIN = 0.5
"""Seconds after which a machine that lacked processes or files is tried again."""

SHORTAGE = 5.0
"""Seconds for which a start waits for a machine that lacks them; then another node is the better place."""

NOWHERE = Surroundings()

CLEARING_UP = 30.0
"""Seconds that an operation which was ended may take to clear up. All that it does then has shorter bounds; this is for
a resource that is itself broken: who waits for the next report must get one."""

Report = Callable[[str, GroupState, str], None]
Waits = Callable[[str, str], None]
Member = tuple[ResourceConfig, Resource]
Operation = Callable[[], Awaitable[tuple[GroupState, str]]]


class GroupRunner:
    """Performs the core's effects for one group.

    `start`, `stop` and `probe` begin an operation and return at once; its end is reported exactly once, unless a newer
    operation came first: that one ends the older, whose end is then not reported.

    waits: told again and again while a stop or a probe can't even be asked, and why: its end is not in sight.
    complete: set when the daemon has all that a start may rely on; a start waits for it. None: it has.
    record: where its starts are written down; None: nowhere.
    """

    def __init__(
        self,
        config: GroupConfig,
        report: Report,
        surroundings: Surroundings = NOWHERE,
        complete: asyncio.Event | None = None,
        record: StartRecord | None = None,
        waits: Waits | None = None,
    ) -> None:
        self._name = config.name
        self._record = record
        self._members: list[Member] = [
            (resource, RESOURCE_KINDS[resource.kind].build(resource, surroundings)) for resource in config.resources
        ]
        # Asked of the kind first: a look at a protocol takes long, and a node may have a thousand groups.
        hooks = {one.name: hook for one, hook in self._members if one.kind == "hook" and isinstance(hook, Notified)}
        self._hook_names = tuple(hooks)
        self._hooks = GroupHooks(tuple(hooks.values()), surroundings, record)
        self._reserve: asyncio.Task[None] | None = None
        self._hands_off = surroundings.hands_off
        self._report = report
        self._waits = waits
        self._complete = complete
        self._preparation: asyncio.Future[None] | None = None
        self._task: asyncio.Task[None] | None = None
        self._unfinished: set[asyncio.Task[None]] = set()
        self._monitors: list[asyncio.Task[None]] = []
        self._lost: dict[str, str] = {}
        """Of the operation under way: which resources ended meanwhile, and why."""
        for resource_config, member in self._members:
            if isinstance(member, Watching):
                member.watch(functools.partial(self._noticed, resource_config.name))

    async def prepare(self) -> None:
        """Make ready what takes time, once. The first operation does it if nobody did before."""
        if self._preparation is None:
            self._preparation = asyncio.ensure_future(self._prepare())
        await asyncio.shield(self._preparation)

    async def _prepare(self) -> None:
        """What can't be done now for want of a process or a file is done by the operations themselves."""
        steps = [self._record.reserve] if self._record is not None else []
        steps += [resource.prepare for _config, resource in self._members]
        for step in steps:
            try:
                await step()
            except Exception as error:
                if not (lacking := lack(error)):
                    raise
                log.warning("can't prepare all resources of group %s: %s", self._name, lacking)

    def start(self) -> None:
        self._begin(self._start)

    def stop(self) -> None:
        self._begin(self._stop)

    def probe(self) -> None:
        self._begin(self._probe)

    async def look(self) -> tuple[GroupState, str]:
        """What a probe would report. Only for a maintenance, when no start or stop is under way."""
        await self.prepare()
        return await self._probe()

    def emergency(self) -> list[Order]:
        """What ends the group without us, as far as its resources can tell."""
        members = [resource for _config, resource in reversed(self._members)]
        return [order for member in members if isinstance(member, Guarded) for order in member.emergency()]

    # -- operations ---------------------------------------------------------------------------------------------

    def _begin(self, operation: Operation) -> None:
        """Let the operation run after the one that is under way was ended, and the monitors with it."""
        for task in (self._task, *self._monitors):
            # A report may call back into us: the task that runs now has done its work, and ends by itself.
            if task is not None and task is not asyncio.current_task():
                task.cancel()
        self._monitors.clear()
        # Also those that were ended before, and are not done yet: what they began must be gone before this begins.
        # They are not cancelled once more, which would keep them from clearing up.
        older = set(self._unfinished)
        if self._reserve is not None and operation == self._probe:
            older.discard(self._reserve)  # an election neither interrupts it nor waits for it
        elif self._reserve is not None:
            self._reserve.cancel()
            self._reserve = None
        self._task = self._spawn(self._run(operation, older))

    def _spawn(self, work: Coroutine[None, None, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._unfinished.add(task)
        task.add_done_callback(self._unfinished.discard)
        return task

    async def _run(self, operation: Operation, older: set[asyncio.Task[None]]) -> None:
        if older and (await asyncio.wait(older, timeout=CLEARING_UP))[1]:
            state = GroupState.STOP_FAILED if operation == self._stop else GroupState.FAILED
            self._report(self._name, state, f"an earlier operation did not end within {CLEARING_UP:g} s")
            return
        await self.prepare()
        if self._complete is not None and operation == self._start:
            await self._complete.wait()
        self._lost.clear()
        state, detail = await operation()
        if self._task is not asyncio.current_task():
            return
        if state is GroupState.STARTED and self._lost:
            state, detail = GroupState.FAILED, "; ".join(f"{name}: {why}" for name, why in self._lost.items())
        if state is GroupState.STARTED:
            self._monitors = [self._spawn(self._monitor(member)) for member in self._members]
        if state is GroupState.STOPPED and self._hooks.owe_reserve and (self._reserve is None or self._reserve.done()):
            self._reserve = self._spawn(self._hooks.reserve())
        self._report(self._name, state, detail)

    async def _asked(self, name: str, ask: Callable[[], Awaitable[T]]) -> T:
        """What a resource answers. That it can't be asked is no answer: it is tried until it can."""
        while True:
            try:
                return await insist(ask)
            except NotAsked as error:
                if self._waits is not None:
                    self._waits(self._name, f"{name}: {error}")
            await asyncio.sleep(ASK_AGAIN)

    async def _start(self) -> tuple[GroupState, str]:
        try:
            return await self._start_all()
        except NotAsked as error:
            return GroupState.FAILED, str(error)

    async def _start_all(self) -> tuple[GroupState, str]:
        if self._record is not None and (problem := await _patiently(functools.partial(_note_start, self._record))):
            return GroupState.FAILED, problem
        for config, resource in self._members:
            problem = await _patiently(functools.partial(_started, config, resource))
            if problem:
                return GroupState.FAILED, f"{config.name}: {problem}"
            # What it was before, and on the way, its start has mended.
            self._lost.pop(config.name, None)
        return GroupState.STARTED, ""

    async def _stop(self) -> tuple[GroupState, str]:
        """One that can't be stopped keeps none of the others from being stopped: the address goes in any case."""
        problems = []
        for config, resource in reversed(self._members):
            stop = functools.partial(_stopped, config, resource)
            problem = await self._asked(config.name, stop)
            if problem:
                problems.append(f"{config.name}: {problem}")
        if problems:
            return GroupState.STOP_FAILED, "; ".join(problems)
        if self._record is not None:
            with contextlib.suppress(NotAsked):  # then it counts as started, which is only doubt
                await insist(functools.partial(_note_end, self._record))
        return GroupState.STOPPED, ""

    async def _probe(self) -> tuple[GroupState, str]:
        found: dict[str, ResourceStatus] = {}
        problems = []

        async def look(members: Iterable[Member]) -> None:
            for config, resource in members:
                status, problem = await self._asked(config.name, functools.partial(status_of, config, resource))
                found[config.name] = status
                if problem:
                    problems.append(f"{config.name}: {problem}")

        await look(member for member in self._members if member[0].name not in self._hook_names)
        if hooks := [member for member in self._members if member[0].name in self._hook_names]:
            runs, first = ResourceStatus.RUNNING in self._owned(found), hooks[0][0]
            await self._asked(first.name, lambda: timed(self._hooks.follow(runs), first.monitor_timeout, "status"))
            await look(hooks)
        states = set(found.values())
        if states == {ResourceStatus.RUNNING}:
            if self._record is not None and not self._hands_off():
                with contextlib.suppress(NotAsked):
                    await timed(self._record.found_running(), DISK_WAIT, "noting the adoption")
            return GroupState.STARTED, ""
        if (self._owned(found) or states) == {ResourceStatus.STOPPED}:
            return GroupState.STOPPED, ""
        told = ", ".join(f"{name} is {status.value}" for name, status in found.items())
        return GroupState.FAILED, "; ".join([told, *problems])

    def _owned(self, found: dict[str, ResourceStatus]) -> set[ResourceStatus]:
        """A check that finds an answer owns nothing here: what it asks may run on every node from the boot on."""
        checks = {config.name for config, resource in self._members if isinstance(resource, Looking)}
        return {status for name, status in found.items() if name not in checks}

    async def _monitor(self, member: Member) -> None:
        config, resource = member
        unasked = False
        while True:
            await asyncio.sleep(config.monitor_interval)
            try:
                status, problem = await status_of(config, resource)
            except NotAsked as error:
                if not unasked:
                    log.warning("can't check the status of %s in group %s: %s", config.name, self._name, error)
                unasked = True
                continue
            unasked = False
            if asyncio.current_task() not in self._monitors:
                return
            if status is not ResourceStatus.RUNNING:
                told = resource.reason if isinstance(resource, Explaining) else ""
                self._fail(config.name, problem or told or f"is {status.value}")
                return

    def _noticed(self, name: str, why: str) -> None:
        """A resource says by itself that it ended."""
        if self._monitors:
            self._fail(name, why)
        else:
            self._lost[name] = why

    def _fail(self, name: str, why: str) -> None:
        """Report it, and watch no more: what comes next is the coordinator's to say."""
        monitors, self._monitors = self._monitors, []
        for monitor in monitors:
            if monitor is not asyncio.current_task():
                monitor.cancel()
        self._report(self._name, GroupState.FAILED, f"{name}: {why}")

    async def close(self) -> None:
        """End what is under way, without stopping any resource."""
        for task in (self._preparation, self._task, self._reserve, *self._monitors):
            if task is not None:
                task.cancel()
        preparation = (self._preparation,) if self._preparation is not None else ()
        await asyncio.gather(*preparation, *self._unfinished, return_exceptions=True)
        for _config, resource in self._members:
            await resource.close()


async def _patiently(ask: Callable[[], Awaitable[str]]) -> str:
    """The answer also if the machine lacks something for a moment. Raises NotAsked."""
    until = asyncio.get_running_loop().time() + SHORTAGE
    while True:
        try:
            return await ask()
        except NotAsked:
            if asyncio.get_running_loop().time() + ASK_AGAIN > until:
                raise
        await asyncio.sleep(ASK_AGAIN)


async def _note_start(record: StartRecord) -> str:
    return await timed(record.begins(), DISK_WAIT, "noting the start")


async def _note_end(record: StartRecord) -> None:
    if problem := await timed(record.ended(), DISK_WAIT, "noting the stop"):
        log.warning("%s", problem)


async def _started(config: ResourceConfig, resource: Resource) -> str:
    return await timed(resource.start(), config.start_timeout, "start")


async def _stopped(config: ResourceConfig, resource: Resource) -> str:
    return await timed(resource.stop(), config.stop_timeout, "stop")


async def timed(operation: Awaitable[None], timeout: float, what: str) -> str:
    """Run it for `timeout` seconds at most; "" if it succeeded, else what went wrong. Raises NotAsked."""
    try:
        # Not wait_for: it may swallow a cancellation that comes together with the end (until Python 3.12).
        async with asyncio.timeout(timeout):
            await operation
    except TimeoutError:
        return f"{what} did not end within {timeout:g} s"
    except Exception as error:
        if lacking := lack(error):
            raise NotAsked(lacking) from error
        if isinstance(error, ResourceError):
            return str(error)
        # A kind of resource that is itself broken: who waits for the report must still get one.
        log.exception("%s broke", what)
        return f"{what} broke: {error!r}"
    return ""


async def status_of(config: ResourceConfig, resource: Resource) -> tuple[ResourceStatus, str]:
    """What it is, and why if it failed. Raises NotAsked."""
    try:
        async with asyncio.timeout(config.monitor_timeout):
            found = await resource.status()
            failed = found is ResourceStatus.FAILED
            return found, resource.reason if failed and isinstance(resource, Explaining) else ""
    except TimeoutError:
        return ResourceStatus.FAILED, f"status did not end within {config.monitor_timeout:g} s"
    except Exception as error:
        if lacking := lack(error):
            raise NotAsked(lacking) from error
        if isinstance(error, ResourceError):
            return ResourceStatus.FAILED, str(error)
        log.exception("the status of %s broke", config.name)
        return ResourceStatus.FAILED, f"status broke: {error!r}"
