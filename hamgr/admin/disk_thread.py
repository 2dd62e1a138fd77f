"""A thread for a record that people read, so that nothing else waits for its disk."""

from __future__ import annotations

import asyncio
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, TypeVar

T = TypeVar("T")

MOST_JOBS = 100
"""Searches must not pile up behind a disk that hangs."""


class DiskThread:
    """Not an executor's thread: on a disk that hangs, that would keep hamgrd from ending."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._jobs: queue.SimpleQueue[tuple[Callable[[], Any], Future[Any]] | None] = queue.SimpleQueue()

    def start(self) -> None:
        threading.Thread(target=self._work, name=self._name, daemon=True).start()

    def end(self) -> None:
        """After the jobs that wait."""
        self._jobs.put(None)

    @property
    def is_swamped(self) -> bool:
        return self._jobs.qsize() > MOST_JOBS

    async def do(self, job: Callable[[], T]) -> T:
        done: Future[T] = Future()
        done.set_running_or_notify_cancel()  # the job is done also if its waiter is cancelled
        self._jobs.put((job, done))
        return await asyncio.wrap_future(done)

    def _work(self) -> None:
        for job, done in iter(self._jobs.get, None):
            try:
                done.set_result(job())
            except Exception as error:
                done.set_exception(error)
