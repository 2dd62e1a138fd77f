"""Tries the fence devices that this node would use again and again, one at a time, and tells when one fails.

The nodes of a cluster, and the devices of a node, each have their own moment of the interval: a device answers a few
sessions at once, and must be free when it is needed.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.core.effects import Kind
from hamgr.core.status import FenceDeviceStatus
from hamgr.fencing.trial import Finding, Trial, Verdict
from hamgr.machine.waiting import wait_at_most

log = logging.getLogger(__name__)

FIRST_ROUND = 60.0
"""Seconds from the start in which every device is tried once, however long the interval is."""

SECOND_LOOK = 10.0
"""Seconds after which a device that failed is tried again, before anybody is told: packets get lost."""

SECOND_LOOK_ASKED = 1.0
"""The same, while an operator waits."""

MENDED_LOOK = 300.0
"""Seconds between two looks at a device that failed: whoever mends it wants to see it."""

Try = Callable[[FenceDeviceConfig], Awaitable[Trial | None]]
Tell = Callable[[FenceDeviceConfig, Kind, str], None]


@dataclass(slots=True)
class _Watched:
    """due: of the loop's clock. doubted: it failed once. broken: "" or how it failed, slow: that it is; as was told."""

    device: FenceDeviceConfig
    share: float
    due: float
    doubted: bool = False
    broken: str = ""
    slow: bool = False
    tried_at: float | None = None


class DeviceWatch:
    """Runs from `start` to `close`. attempt: tries a device, None if it can't be tried now. interval 0: never."""

    def __init__(
        self, devices: Sequence[FenceDeviceConfig], node: str, names: Sequence[str], interval: float,
        attempt: Try, tell: Tell, clock: Callable[[], float] = time.monotonic,
    ) -> None:  # fmt: skip
        self._node = node
        self._interval = interval
        self._attempt = attempt
        self._tell = tell
        self._clock = clock
        self._began = clock()
        self._task: asyncio.Task[None] | None = None
        self._one_at_a_time = asyncio.Lock()
        self._replanned = asyncio.Event()
        self._rank = list(names).index(node)
        first = min(FIRST_ROUND, interval)
        self._watched = []
        for index, device in enumerate(devices):
            # Only the victim itself can see whether it reads the pills of sbd.
            if device.node != node or known_agents.name(device) == known_agents.SBD:
                share = (index * len(names) + self._rank) / (len(devices) * len(names))
                self._watched.append(_Watched(device, share, self._began + first * share))

    def start(self) -> None:
        if self._interval > 0 and self._watched:
            self._task = asyncio.create_task(self._run(), name="fence devices")

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    def status(self) -> tuple[FenceDeviceStatus, ...]:
        """Of the devices that were tried."""
        now = self._clock()
        return tuple(
            FenceDeviceStatus(one.device.name, one.device.node, not one.broken, one.broken, now - one.tried_at)
            for one in self._watched
            if one.tried_at is not None
        )

    def plan(self) -> dict[str, float | None]:
        """Device -> the seconds until it is tried next; None for never."""
        now = self._clock()
        return {one.device.name: max(0.0, one.due - now) if self._interval else None for one in self._watched}

    async def try_now(self) -> None:
        """Try each device ahead of its time. All nodes may do so at once, so each begins with another one."""
        for one in (*self._watched[self._rank :], *self._watched[: self._rank]):
            await self._try(one)
            if one.doubted and not one.broken:
                await asyncio.sleep(SECOND_LOOK_ASKED)
                await self._try(one)
            self._replanned.set()

    async def _run(self) -> None:
        while True:
            one = min(self._watched, key=lambda watched: watched.due)
            self._replanned.clear()
            await wait_at_most(self._replanned, max(0.0, one.due - self._clock()))
            if not self._replanned.is_set():
                await self._try(one)

    async def _try(self, one: _Watched) -> None:
        async with self._one_at_a_time:
            try:
                trial = await self._attempt(one.device)
            except OSError as error:
                log.warning("fence device %s could not be tried: %s", one.device.name, error)
                trial = None
            self._note(one, trial)

    def _note(self, one: _Watched, trial: Trial | None) -> None:
        now = self._clock()
        if trial is None:
            one.due = now + min(SECOND_LOOK, self._interval)
            return
        failed = next((finding for finding in trial.findings if finding.verdict is Verdict.FAILED), None)
        if failed is not None and not one.doubted:
            one.doubted, one.due = True, now + min(SECOND_LOOK, self._interval)
            return
        one.tried_at = now
        if failed is not None:
            one.due = now + min(MENDED_LOOK, self._interval)
            self._failed(one, failed)
            return
        one.doubted = False
        time = next((finding for finding in trial.findings if finding.check == "time"), None)
        slow = time is not None and time.verdict is Verdict.WARNING
        if time is not None and slow and not one.slow:
            self._tell(one.device, Kind.WARNING, f"{_named(one.device)} is slow from {self._node}: {time.text}")
        one.slow = slow
        one.due = self._next(one.share, now) if self._interval else now
        if one.broken:
            one.broken = ""
            self._tell(one.device, Kind.FENCE_DEVICE_OK, f"{self._node} can use {_named(one.device)} again")

    def _failed(self, one: _Watched, failed: Finding) -> None:
        told, one.broken = one.broken, f"{failed.check}: {failed.text}"
        if not told:
            text = f"{self._node} can't use {_named(one.device)}: {one.broken}. {cure(one.device.node, 'this node')}"
            self._tell(one.device, Kind.FENCE_DEVICE_FAILED, text)

    def _next(self, share: float, now: float) -> float:
        """The first moment of this device after now, at least half an interval away."""
        due = self._began + self._interval * share
        while due < now + self._interval / 2:
            due += self._interval
        return due


def cure(victim: str, tester: str) -> str:
    return f"Repair it before {victim} fails, then run `fence-test` on {tester}"


def _named(device: FenceDeviceConfig) -> str:
    return f"fence device {device.name} of {device.node}"
