"""Calls fence agents: finds their executables, learns what they say of themselves, and gives each call its time."""

from __future__ import annotations

import asyncio
import functools
import logging
import os
import shutil
import sys
import sysconfig
from pathlib import Path
from typing import Any

from hamgr.config import known_agents
from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.config.secrets import without_secrets
from hamgr.fencing import duration
from hamgr.fencing.metadata import Metadata, parse
from hamgr.fencing.parameters import problems
from hamgr.fencing.process import AgentExit, AgentNotRun, agent_stdin, run_process
from hamgr.fencing.worker_client import WarmWorker, WorkerLost
from hamgr.machine.agent_xml import MetadataError
from hamgr.machine.spare import NotAsked, insist

log = logging.getLogger(__name__)

METADATA_TIMEOUT = 5.0
MOST_HUNG = 8
"""Killed agents of one device that may hang in the kernel at the same time. One of three disks may be why, and the next
agent go by the other two; but a disk that is away for a night must not fill the machine with them."""

_DETAIL_LIMIT = 400
_SWITCH = frozenset({"off", "on"})
"""Actions that wait for a machine, not only for its device."""


class AgentCalls:
    """Of one configuration, from one node. known: what each agent says of itself, by name, once it was asked."""

    def __init__(self, config: Config, node: str) -> None:
        self._config = config
        self._node = node
        self.worker = WarmWorker({Path(device.agent).name for device in config.fence_devices})
        self.known: dict[str, Metadata] = {}
        self._hung: dict[str, list[asyncio.Future[Any]]] = {}
        self._paths: dict[str, Path] = {}
        self._scripts = {Path(sys.executable).parent, Path(sysconfig.get_path("scripts"))}

    async def start(self) -> None:
        """Start the warm worker and learn what the agents can do. Never fails: a fence will say what is wrong."""
        await self.worker.start()
        agents = {device.agent: device for device in self._config.fence_devices}
        await asyncio.gather(*(self.learn(device) for device in agents.values()))

    async def call(self, device: FenceDeviceConfig, action: str, timeout: float | None = None) -> AgentExit:
        """Raises AgentNotRun or WorkerLost."""
        path = await self._path(device.agent)
        limit = self.patience(device, action) if timeout is None else timeout
        stdin = agent_stdin(device, action)
        if path.name in self.worker.agents and path.parent in self._scripts:
            try:
                return await insist(functools.partial(self.worker.call, path.name, stdin, limit))
            except NotAsked as error:
                raise AgentNotRun(str(error)) from error
        hung = self._hung[device.name] = [left for left in self._hung.get(device.name, ()) if not left.done()]
        if len(hung) >= MOST_HUNG:
            raise AgentNotRun(
                f"{len(hung)} killed agents of {device.name} hang in the kernel: check the disk or device that they use"
            )
        try:
            ended = await run_process([str(path)], stdin, limit)
        except AgentNotRun:
            self._paths.pop(device.agent, None)
            raise
        if ended.left is not None:
            self._hung[device.name].append(ended.left)
        return ended

    def patience(self, device: FenceDeviceConfig, action: str) -> float:
        """Seconds for one call. Where the file says nothing, an agent has as long as it may need to switch; one that is
        quicker has no more than ever, so that the next level is not kept waiting."""
        metadata = self.known.get(device.agent)
        if device.timeout_given or metadata is None or action not in _SWITCH:
            return device.timeout
        if duration.least(metadata, device.options) <= device.timeout:
            return device.timeout
        return duration.longest(metadata, device.options)

    async def is_ours(self, device: FenceDeviceConfig, names: frozenset[str]) -> bool:
        """Whether the agent has one of these names and came with hamgr, not from elsewhere. Raises AgentNotRun."""
        path = await self._path(device.agent)
        return path.name in names and path.parent in self._scripts

    def learned(self, agent: str, xml: str) -> Metadata:
        """Raises MetadataError."""
        self.known[agent] = metadata = parse(xml)
        return metadata

    async def learn(self, device: FenceDeviceConfig) -> None:
        """What its agent says of itself, if it says it in time."""
        try:
            ended = await self.call(device, "metadata", METADATA_TIMEOUT)
        except (AgentNotRun, WorkerLost) as error:
            log.error("fence device %s cannot work: %s", device.name, error)
            return
        if ended.code != 0:
            return  # an agent that does not describe itself must read back, and is taken as it is
        try:
            metadata = self.learned(device.agent, ended.stdout)
        except MetadataError as error:
            log.warning("fence agent %s: %s", device.agent, error)
            return
        if "status" not in metadata.actions and known_agents.name(device) not in known_agents.SWITCHES_NOTHING:
            log.warning("%s has no status action: hamgr trusts its off without reading the state back", device.agent)
        for same in self._config.fence_devices:
            for option, found, allowed in problems(metadata, same.options) if same.agent == device.agent else ():
                log.error("fence device %s: option %s: found %s, allowed %s", same.name, option, found, allowed)

    async def _path(self, agent: str) -> Path:
        """The executable, found once: a disk that hangs later must keep nobody from fencing. Raises AgentNotRun."""
        path = self._paths.get(agent)
        if path is None:
            path = self._paths[agent] = await asyncio.to_thread(self.locate, agent)
        return path

    def locate(self, agent: str) -> Path:
        """The executable: a path as it is, else beside our own programs, in agent_dirs, on PATH. Raises AgentNotRun."""
        if "/" in agent:
            candidates = [Path(agent)]
        else:
            candidates = [directory / agent for directory in (*self._scripts, *self._config.agent_dirs)]
            found = shutil.which(agent)
            candidates += [Path(found)] if found else []
        present = [path for path in candidates if path.is_file()]
        for path in present:
            if os.access(path, os.X_OK):
                return path
        if present:
            raise AgentNotRun(f"fence agent {present[0]} is not executable: chmod 0755 it")
        places = ", ".join(sorted({str(path.parent) for path in candidates}))
        raise AgentNotRun(f"fence agent {agent} not found on {self._node}: looked in {places} and on PATH")

    def said(self, device: FenceDeviceConfig, action: str, ended: AgentExit) -> str:
        """How a call failed, in one line, without any secret."""
        said = " ".join((ended.stderr.strip() or ended.stdout.strip()).split())
        said = without_secrets(said, device.options)
        how = f"exit {ended.code}"
        if ended.code is None:
            how = f"killed after {int(10 * ended.seconds) / 10:g} s without an answer"
            metadata = self.known.get(device.agent)
            needs = duration.least(metadata, device.options) if metadata and action in _SWITCH else 0.0
            if needs > ended.seconds:
                how += f", and it may need {needs:g} s: raise its timeout"
        return f"{device.agent} {action}: {how}" + (f": {said[-_DETAIL_LIMIT:]}" if said else "")
