"""Remembers what an unfinished setup did on this machine. Setup overwrites only files that it wrote itself."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hamgr.cli.setup.errors import Failed
from hamgr.machine.files import replace_file

RECORD = ".setup-unfinished"
LOCK = "/run/hamgr-setup.lock"


class Progress:
    """answers: of the dialogue. started: the node's state directory comes from this setup."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._record = directory / RECORD
        try:
            found = json.loads(self._record.read_bytes()) if self._record.exists() else {}
            self._written = set[str](found.get("written", ()))
            self.answers = dict[str, str](found.get("answers", {}))
            self.started = bool(found.get("started"))
        except (ValueError, TypeError, AttributeError):
            raise Failed(f"{self._record} is damaged. Delete it, and run setup again") from None

    def wrote(self, path: Path) -> bool:
        """A file that was edited since then belongs to the administrator."""
        return path.is_file() and _mark(path, path.read_bytes()) in self._written

    def may_write(self, path: Path, content: bytes) -> bool:
        return self.wrote(path) or not path.exists() or (path.is_file() and path.read_bytes() == content)

    def write(self, path: Path, content: bytes, mode: int = 0o600) -> None:
        """Raises Failed."""
        if not self.may_write(path, content):
            raise Failed(f"{path} exists already, with other content. Move it away, and run setup again")
        if path.exists() and not self.wrote(path):
            return  # the administrator's own copy keeps its owner and its mode
        self._written.add(_mark(path, content))
        self.save()
        path.parent.mkdir(0o755, parents=True, exist_ok=True)
        replace_file(path.resolve(), content, mode)

    def save(self) -> None:
        if self._written or self.answers or self.started:
            values = {"written": sorted(self._written), "answers": self.answers, "started": self.started}
            replace_file(self._record, json.dumps(values).encode())

    def finish(self) -> None:
        """From now on the files belong to a cluster."""
        self._written.clear()
        self.answers.clear()
        self.started = False
        self._record.unlink(missing_ok=True)


def _mark(path: Path, content: bytes) -> str:
    return f"{hashlib.sha256(content).hexdigest()} {path}"


@contextmanager
def progress_in(directory: Path) -> Iterator[Progress]:
    """For one setup at a time. Raises Failed."""
    directory.mkdir(0o755, parents=True, exist_ok=True)
    lock = os.open(LOCK, os.O_RDWR | os.O_CREAT, 0o600)
    try:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Failed("another `hamgr setup` runs on this machine. Run this command on another one") from None
        progress = Progress(directory)
        try:
            yield progress
        finally:
            progress.save()
    finally:
        os.close(lock)
