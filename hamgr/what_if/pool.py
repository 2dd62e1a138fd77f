"""Spreads runs over the cores of this machine."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from multiprocessing.connection import Connection, Pipe, wait
from typing import Self

from hamgr.faults.damage import Damage
from hamgr.faults.outcome import Times
from hamgr.faults.topology import Topology
from hamgr.what_if.prediction import Run
from hamgr.what_if.present import Present

MOST_WORKERS = 8


class SimulationError(Exception):
    """A fault of hamgr, or a machine without room for another process."""


class OutOfTime(Exception):
    """The time of the pool is over."""


@dataclass(frozen=True, slots=True, eq=False)
class Setting:
    """All that a run depends on, beside its damage."""

    topology: Topology
    times: Times
    present: Present


@dataclass(slots=True)
class _Worker:
    process: subprocess.Popen[bytes]
    setting: Setting | None = None
    job: int = 0


class Pool:
    """seconds: for all its work; None for no limit. progress: told how many runs are done, of how many asked so far."""

    def __init__(self, seconds: float | None = None, progress: Callable[[int, int], None] | None = None) -> None:
        self._until = None if seconds is None else time.monotonic() + seconds
        self._progress = progress
        self._workers: dict[Connection, _Worker] = {}
        self.done = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        for connection, worker in self._workers.items():
            os.killpg(worker.process.pid, signal.SIGKILL)
            worker.process.wait()
            connection.close()

    def run(self, setting: Setting, jobs: Sequence[Damage]) -> list[Run]:
        """In their order. Raises SimulationError or OutOfTime."""
        found: dict[int, Run] = {}
        waiting, asked = deque(enumerate(jobs)), self.done + len(jobs)
        try:
            while len(self._workers) < min(len(jobs), len(os.sched_getaffinity(0)), MOST_WORKERS):
                self._hire()
            idle = list(self._workers)
            while len(found) < len(jobs):
                while idle and waiting:
                    self._give(idle.pop(), setting, *waiting.popleft())
                for connection in self._ready():
                    if isinstance(answer := connection.recv(), str):
                        raise SimulationError(answer)
                    found[self._workers[connection].job] = answer
                    idle.append(connection)
                    self.done += 1
                if self._progress is not None:
                    self._progress(self.done, asked)
        except (EOFError, OSError) as error:
            raise SimulationError(str(error) or "its process has ended") from error
        return [found[number] for number in range(len(jobs))]

    def _hire(self) -> None:
        ours, theirs = Pipe()
        with theirs:
            command = [sys.executable, "-P", "-m", "hamgr.what_if.worker", str(theirs.fileno())]
            # One hash seed gives sets one order, so each worker would make the same run.
            environment = os.environ | {"PYTHONHASHSEED": "0"}
            nothing = subprocess.DEVNULL
            process = subprocess.Popen(
                command, stdin=nothing, stdout=nothing, pass_fds=[theirs.fileno()], env=environment, process_group=0
            )
        self._workers[ours] = _Worker(process)

    def _give(self, connection: Connection, setting: Setting, number: int, damage: Damage) -> None:
        worker = self._workers[connection]
        if worker.setting is not setting:
            connection.send((setting.topology, setting.times, setting.present))
        worker.setting, worker.job = setting, number
        connection.send(damage)

    def _ready(self) -> list[Connection]:
        left = None if self._until is None else self._until - time.monotonic()
        ready = wait(list(self._workers), left) if left is None or left > 0 else []
        if not ready:
            raise OutOfTime
        return [connection for connection in self._workers if connection in ready]
