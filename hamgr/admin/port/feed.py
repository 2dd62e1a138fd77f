"""Gives hamgrd's events to all watchers. hamgrd sends each event once, and a watcher is only a place in one list."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hamgr.admin.events import KEPT, loss
from hamgr.admin.port.upstream import ANY_VIEWER, PROBE, Upstream
from hamgr.v1 import admin_pb2 as pb

AT_ONCE = 8
"""Events that leave in one turn of the loop. Other calls need many turns, so each turn must be short."""


class Feed:
    def __init__(self, upstream: Upstream) -> None:
        self._upstream = upstream
        self._events: deque[bytes] = deque(maxlen=KEPT)
        self._count = 0
        self._newest = 0
        self._news = asyncio.Event()
        self._finished = False
        self._turns = asyncio.Semaphore(AT_ONCE)
        self.ready = asyncio.Event()
        """Set when it has the events from before its start."""

    async def run(self) -> None:
        """Raises grpc.RpcError when hamgrd is gone."""
        past_ends = await self._newest_there()
        request = pb.WatchRequest(past=KEPT, follow=True).SerializeToString()
        with self._upstream.call(ANY_VIEWER, "Watch", request) as call:
            if not past_ends:
                self.ready.set()
            async for event in call:
                self.add(event)
                if self._newest >= past_ends:
                    self.ready.set()

    async def finish(self) -> None:
        """The watchers get hamgrd's last events, and end."""
        last = await self._newest_there()
        while self._newest < last:
            await self._news.wait()
        self._finished = True
        self._wake()

    def add(self, event: bytes) -> None:
        self._events.append(event)
        self._count += 1
        self._newest = pb.Event.FromString(event).number
        self._wake()

    def place(self, past: int) -> int:
        """Where a watcher begins that wants so many earlier events."""
        return self._count - min(past, len(self._events))

    async def follow(self, place: int, send: Callable[[bytes], Awaitable[None]]) -> None:
        """Returns when hamgrd ends, or does not answer."""
        while self._upstream.answers:
            async with self._turns:
                await asyncio.sleep(0)
            oldest = self._count - len(self._events)
            if place < oldest:
                await send(_note_of_loss(oldest - place, pb.Event.FromString(self._events[0])))
                place = oldest
            elif place < self._count:
                await send(self._events[place - oldest])
                place += 1
            elif self._finished:
                return
            else:
                with suppress(TimeoutError):
                    async with asyncio.timeout(PROBE):
                        await self._news.wait()

    async def _newest_there(self) -> int:
        found = await self._upstream.read("Watch", pb.WatchRequest(past=1).SerializeToString())
        return pb.Event.FromString(found[0]).number if found else 0

    def _wake(self) -> None:
        self._news.set()
        self._news.clear()


def _note_of_loss(count: int, following: pb.Event) -> bytes:
    said = loss(count, following.number)
    note = pb.Event(number=following.number - 1, kind=said.kind.value, text=said.text, facts=said.facts)
    note.time, note.monotonic, note.reporter = following.time, following.monotonic, following.reporter
    return note.SerializeToString()
