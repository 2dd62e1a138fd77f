"""Limits the work that network clients give hamgrd, however many they are."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

from hamgr.admin.failures import CallFailed, Reason

SHORTEST_REST, LONGEST_REST = 0.05, 0.5
"""Seconds between two calls of one kind."""

REST_FACTOR = 9
"""After a read, hamgrd rests this many times as long as the read took."""

DIFFERENT_READS = 64
"""Of one method, that may wait at a time."""

_detached: set[asyncio.Future[list[bytes]]] = set()


def detached(call: Awaitable[list[bytes]]) -> asyncio.Future[list[bytes]]:
    """Runs a call to its end. Its clients may have left by then, so nobody has to look at its failure."""
    task = asyncio.ensure_future(call)
    _detached.add(task)
    task.add_done_callback(_detached.discard)
    task.add_done_callback(lambda _: task.cancelled() or task.exception())
    return task


class Slots:
    """Refuses what exceeds a limit."""

    def __init__(self, limit: int, what: str) -> None:
        self._limit, self._what = limit, what
        self._taken = 0
        self.all_free = asyncio.Event()
        self.all_free.set()

    @contextmanager
    def one(self) -> Iterator[None]:
        if self._taken >= self._limit:
            raise CallFailed(Reason.BUSY, f"this node has {self._limit} {self._what} already; try again later")
        self._taken += 1
        self.all_free.clear()
        try:
            yield
        finally:
            self._taken -= 1
            if not self._taken:
                self.all_free.set()


class Turns:
    """Lets one caller pass at a time, with a rest after each."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()

    async def wait(self) -> None:
        await self._lock.acquire()
        asyncio.get_running_loop().call_later(SHORTEST_REST, self._lock.release)


class SharedReads:
    """The reads of one method. All clients that wait with the same request share the next answer.

    Nobody joins a read that has begun. So an answer is never older than its request, as one from a cache could be.
    """

    def __init__(self, read: Callable[[bytes], Awaitable[list[bytes]]]) -> None:
        self._read = read
        self._turn = asyncio.Lock()
        self._waiting: dict[bytes, asyncio.Future[list[bytes]]] = {}

    async def read(self, request: bytes) -> list[bytes]:
        if request not in self._waiting:
            if len(self._waiting) >= DIFFERENT_READS:
                raise CallFailed(Reason.BUSY, f"{DIFFERENT_READS} such requests are waiting already; try again later")
            self._waiting[request] = detached(self._in_turn(request))
        return await asyncio.shield(self._waiting[request])

    async def _in_turn(self, request: bytes) -> list[bytes]:
        await self._turn.acquire()
        del self._waiting[request]
        began, reading = time.monotonic(), asyncio.ensure_future(self._read(request))
        await asyncio.wait([reading], timeout=LONGEST_REST)  # a longer read waits for another node
        rest = min(max(REST_FACTOR * (time.monotonic() - began), SHORTEST_REST), LONGEST_REST)
        asyncio.get_running_loop().call_later(rest, self._turn.release)
        return await reading


class Allowance:
    """So many times in each period of seconds."""

    def __init__(self, times: int, period: float) -> None:
        self._times, self._period = times, period
        self._left, self._until = 0, 0.0

    def take(self, now: float) -> bool:
        if now >= self._until:
            self._left, self._until = self._times, now + self._period
        self._left -= 1
        return self._left >= 0
