"""A machine that is on, as its world sees it: started in namespaces of its own, awaited, and killed."""

from __future__ import annotations

import os
import select
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from hamgr.lab.namespaces import LabError, new_machine, only_child, wake_visitors

DEATH_TIMEOUT = 5.0

_VISITOR_CHECK = 0.02


class RunningMachine:
    """pid: its first process, as the world numbers it; pidfd: the same for ever.

    That process reads a line when its network cards are there, and then prints "booted".
    """

    def __init__(self, name: str, command: list[str], log: Path) -> None:
        self._name = name
        with log.open("ab") as errors:
            self.shell = subprocess.Popen(
                new_machine(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True
            )
        while (pid := only_child(self.shell.pid)) is None:
            if self.shell.poll() is not None:
                raise LabError(f"{name} did not start; see {log}")
        self.pid = pid
        self.pidfd = os.pidfd_open(pid)

    def boot(self) -> None:
        """Its network cards are there."""
        assert self.shell.stdin is not None
        self.shell.stdin.write("go\n")
        self.shell.stdin.flush()

    def has_booted(self, timeout: float) -> bool:
        """Waits for it, once."""
        assert self.shell.stdout is not None
        readable = select.select([self.shell.stdout], [], [], timeout)[0]
        return bool(readable) and self.shell.stdout.readline() == "booted\n"

    def kill(self, reap: Callable[[], None]) -> None:
        """Returns when every process of it is gone. reap: waits for the dead that the world has inherited."""
        signal.pidfd_send_signal(self.pidfd, signal.SIGKILL)
        deadline = time.monotonic() + DEATH_TIMEOUT
        # PID 1 of a namespace is reported dead only when all others in it are, and were waited for.
        while not select.select([self.pidfd], [], [], _VISITOR_CHECK)[0]:
            if time.monotonic() > deadline:
                raise LabError(f"{self._name} did not die within {DEATH_TIMEOUT:g} s")
            # A command that entered the machine is waited for by its nsenter, and that stops itself when the
            # command is stopped; or by us, when its nsenter was killed.
            wake_visitors(self.pid)
            reap()

    def close(self) -> None:
        """After `kill`."""
        os.close(self.pidfd)
        self.shell.wait()
        for stream in (self.shell.stdin, self.shell.stdout):
            if stream is not None:
                stream.close()
