"""Fences a node by the devices of a level, each in its turn, away from the heartbeat loop."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from dataclasses import dataclass, replace
from pathlib import Path

from hamgr.config import known_agents
from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.config.tables import fabric_fence as shutout
from hamgr.core.events import FenceOutcome
from hamgr.fencing.calls import AgentCalls
from hamgr.fencing.level import judge_level, turns
from hamgr.fencing.orders import STATUS_OFF, Orders
from hamgr.fencing.process import AgentNotRun
from hamgr.fencing.verdict import Judgement
from hamgr.fencing.worker_client import WorkerLost
from hamgr.machine.agent_xml import MetadataError

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class FenceResult:
    """Of a whole level. attempts: calls of `off`, all devices together."""

    outcome: FenceOutcome
    detail: str
    seconds: float
    attempts: int


@dataclass(frozen=True, slots=True)
class Answer:
    """What came of a call. code: None if it was not run or had no end. wrong: why it failed, in one line; "" if not."""

    code: int | None
    stdout: str
    wrong: str
    seconds: float

    @property
    def power(self) -> str:
        """Of a status: "on" or "off"; "" when it failed."""
        return "" if self.wrong else "off" if self.code == STATUS_OFF else "on"


class FenceRunner:
    """Runs the fence agents of one configuration on this node. Several fences may run at once, of a victim one."""

    def __init__(self, config: Config, node: str) -> None:
        self._config = config
        self._node = node
        self._calls = AgentCalls(config, node)
        self._orders = Orders(self._calls)
        self._one_at_a_time: dict[str, asyncio.Lock] = {}

    @property
    def worker_pid(self) -> int | None:
        return self._calls.worker.pid

    async def start(self) -> None:
        """Start the warm worker and learn what the agents can do. Never fails: a fence will say what is wrong."""
        await self._calls.start()

    async def wait_warm(self, timeout: float) -> None:
        """Until the worker is there (again). Raises TimeoutError."""
        await self._calls.worker.wait_ready(timeout)

    async def close(self) -> None:
        """End the worker and the agents it runs."""
        await self._calls.worker.close()

    def locate(self, agent: str) -> Path:
        """The executable. Raises AgentNotRun."""
        return self._calls.locate(agent)

    def switches_on(self, device: FenceDeviceConfig) -> bool:
        """Whether its `on` gives the machine power. That of others lets a machine in, or does nothing."""
        metadata = self._calls.known.get(device.agent)
        if known_agents.name(device) in known_agents.WITHOUT_POWER or device.unfence:
            return False
        return metadata is None or ("on" in metadata.actions and not metadata.automatic)

    def letting_in(self) -> tuple[FenceDeviceConfig, ...]:
        """The devices by which this node has itself let in, by the file or because their agents want it."""
        own = [device for device in self._config.fence_devices if device.node == self._node]
        asked = [self._as_agent_wants(device) for device in own]
        return tuple(device for device in asked if device.unfence)

    def _as_agent_wants(self, device: FenceDeviceConfig) -> FenceDeviceConfig:
        metadata = self._calls.known.get(device.agent)
        if device.unfence is not None or metadata is None or not metadata.lets_itself_in:
            return device
        return replace(device, unfence=True, unfence_check=shutout.UNFENCE_CHECK)

    async def fence(self, node: str, level: int) -> FenceResult:
        """Switch this node off by this level (from 0, as the core counts).

        Two reigns of this node may want it one after the other. The second waits, and does not take the first one's
        result: that may have been read before the victim came back, ran and fell silent again.
        """
        async with self._one_at_a_time.setdefault(node, asyncio.Lock()):
            return await self._fence(node, level)

    async def _fence(self, node: str, level: int) -> FenceResult:
        began = time.monotonic()
        try:
            devices = self._config.devices(node, level)
        except IndexError:
            detail = f"{node} has no fence level {level + 1}: add a [fence.NAME] with node = {node!r}"
            return FenceResult(FenceOutcome.FAILED, detail, time.monotonic() - began, 0)
        found: dict[str, Judgement] = {}
        attempts = 0
        for turn in turns(devices):
            results = await asyncio.gather(*(self._orders.off(device) for device in turn))
            attempts += sum(count for _, count in results)
            found |= {device.name: judgement for device, (judgement, _) in zip(turn, results, strict=True)}
            if not all(judgement.lets_go_on for judgement, _ in results):
                break
        judged = judge_level(node, devices, found)
        detail = judged.reason
        if judged.outcome is FenceOutcome.CONFIRMED and (wait := shutout.outlives(self._config, devices)):
            # It lives on, without its disks. Its addresses end when it sees that, or with its lease.
            await asyncio.sleep(wait)
            detail += f"; {node} keeps running, and had {wait:g} s to give up its addresses"
        seconds = time.monotonic() - began
        log.log(
            logging.INFO if judged.outcome is FenceOutcome.CONFIRMED else logging.ERROR,
            "fencing %s (level %d) %s after %.3f s: %s", node, level + 1, judged.outcome.value, seconds, detail,
        )  # fmt: skip
        return FenceResult(judged.outcome, detail, seconds, attempts)

    async def ask(self, device: FenceDeviceConfig, action: str, timeout: float | None = None) -> Answer:
        """One call that fences nobody: monitor, status, metadata, or on."""
        began = time.monotonic()
        try:
            ended = await self._calls.call(device, action, timeout)
        except (AgentNotRun, WorkerLost) as error:
            return Answer(None, "", str(error), time.monotonic() - began)
        if action == "metadata" and ended.code == 0:
            with contextlib.suppress(MetadataError):  # the caller reads it as well
                self._calls.learned(device.agent, ended.stdout)
        # FenceAgentAPI.md: 2 is a device that works, with its machine off.
        good = ended.code == 0 or (ended.code == STATUS_OFF and action in ("monitor", "status"))
        return Answer(ended.code, ended.stdout, "" if good else self._calls.said(device, action, ended), ended.seconds)
