"""A command at a terminal. (pexpect would fork this process, and that is not safe beside gRPC's threads.)"""

from __future__ import annotations

import os
import re
import select
import subprocess
import time
from collections.abc import Mapping, Sequence

PATIENCE = 120.0
"""Seconds, for anything, on a busy machine."""
CTRL_C = "\x03"


class Terminal:
    """The command runs while the test goes on."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str]) -> None:
        ours, theirs = os.openpty()
        self._ours, self._theirs = os.fdopen(ours, "r+b", 0), os.fdopen(theirs, "r+b", 0)
        self._process = subprocess.Popen(command, env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
        self._shown = b""
        self._seen = 0

    @property
    def output(self) -> str:
        return self._shown.decode(errors="replace").replace("\r", "")

    def expect(self, pattern: str, timeout: float = PATIENCE) -> re.Match[str]:
        """Wait for this regular expression, after the last one that was found."""
        deadline = time.monotonic() + timeout
        while not (found := re.compile(pattern).search(self.output, self._seen)):
            assert self._read(deadline), f"it ended without printing {pattern!r}:\n{self.output}"
        self._seen = found.end()
        return found

    def answer(self, prompt: str, typed: str) -> None:
        """Wait for the prompt, a regular expression. Then type a line, or CTRL_C."""
        self.expect(prompt)
        self._ours.write((typed if typed == CTRL_C else f"{typed}\n").encode())

    def finish(self, code: int | None = 0, timeout: float = PATIENCE) -> str:
        """Wait for the end, with this exit code (None: any). Returns all output."""
        deadline = time.monotonic() + timeout
        while self._read(deadline):
            pass
        self.close()
        assert code in (None, self._process.returncode), f"exit code {self._process.returncode}:\n{self.output}"
        return self.output

    def close(self) -> None:
        self._ours.close()
        self._theirs.close()
        self._process.kill()
        self._process.wait()

    def _read(self, deadline: float) -> bool:
        """False when nothing more will come."""
        assert time.monotonic() < deadline, f"it still runs, and printed:\n{self.output}"
        running = self._process.poll() is None
        if select.select([self._ours], [], [], 0.05)[0]:
            self._shown += self._ours.read(65536)
            return True
        return running
