"""One JSON file of the drills in the state directory. A thread waits for the disk, and nobody waits long for that."""

from __future__ import annotations

import asyncio
import dataclasses
import json
import logging
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from pathlib import Path
from typing import Any, TypeVar

from hamgr.machine.files import private_directory, replace_file
from hamgr.machine.text import read_bytes

log = logging.getLogger("hamgr")

T = TypeVar("T")

DIRECTORY = "drills"
FORMAT = 1
PATIENCE = 10.0
"""Seconds for the disk."""

MOST_BYTES = 16 << 20

DAMAGED = (ValueError, KeyError, TypeError, AttributeError, OverflowError, RecursionError)
"""What reading raises for JSON of another shape."""


def encoded(values: Mapping[str, Any]) -> bytes:
    """values: may hold dataclasses."""
    return json.dumps({"format": FORMAT, **values}, default=dataclasses.asdict, separators=(",", ":")).encode()


def decoded(data: bytes) -> dict[str, Any]:
    """Raises one of DAMAGED."""
    found: dict[str, Any] = json.loads(data)
    if found["format"] != FORMAT:
        raise ValueError(f"found format {found['format']}, allowed {FORMAT}")
    return found


class Shelf:
    def __init__(self, state_dir: Path, name: str) -> None:
        self.path = state_dir / DIRECTORY / f"{name}.json"
        self._turn = asyncio.Lock()
        self._thread: threading.Thread | None = None

    async def load(self, read: Callable[[dict[str, Any]], T]) -> T | None:
        """None if there is no such file, or it is of no use."""
        try:
            return await self._beside(lambda: read(decoded(self._read())) if self.path.exists() else None)
        except (OSError, *DAMAGED) as error:
            log.warning("%s can't be read, so the drills begin without it: %s", self.path, error)
            return None

    async def save(self, values: Mapping[str, Any]) -> str:
        """Why it is not on the disk; "" if it is. Nobody may change `values` afterwards."""
        try:
            await self._beside(lambda: self._write(encoded(values)))
        except OSError as error:
            problem = f"{self.path} can't be written: {error.strerror or error}"
            log.warning("%s", problem)
            return problem
        return ""

    def _read(self) -> bytes:
        return read_bytes(self.path, MOST_BYTES)

    def _write(self, data: bytes) -> None:
        private_directory(self.path.parent)
        replace_file(self.path, data)

    async def _beside(self, job: Callable[[], T]) -> T:
        """Raises OSError, and what `job` raises. A disk that hangs gets one thread, and hamgrd can end."""
        done: Future[T] = Future()
        done.set_running_or_notify_cancel()

        def work() -> None:
            try:
                done.set_result(job())
            except Exception as error:
                done.set_exception(error)

        async with self._turn:
            if self._thread is not None and self._thread.is_alive():
                raise OSError("the disk hangs")
            thread = threading.Thread(target=work, daemon=True)
            try:
                thread.start()
                async with asyncio.timeout(PATIENCE):
                    return await asyncio.wrap_future(done)
            except RuntimeError as error:
                raise OSError(str(error)) from None
            except TimeoutError:
                raise OSError("the disk hangs") from None
            finally:
                self._thread = None if done.done() else thread
