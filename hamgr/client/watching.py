"""Follows a cluster's events across broken connections and dead nodes.

Each node has its own list of events. On the same daemon, a watch goes on exactly where it was. On another one, it goes
on by the clock, and an event of the kind `watch-gap` says so.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import AsyncIterator
from typing import Any, Self

import grpc

from hamgr.client.connection import Connection
from hamgr.client.errors import NotAnswering
from hamgr.client.routes import CONNECT_TIMEOUT, Route
from hamgr.client.values import Event, event_from_proto
from hamgr.machine.words import local_time
from hamgr.v1 import admin_pb2 as pb

LOST, BACK, GAP = "watch-lost", "watch-back", "watch-gap"

KEPT = 1000
"""Events that a daemon keeps."""

RETRY = 0.5
"""Seconds between two attempts to find a node again."""


class AsyncWatch:
    """Iterate over it. With `async with`, the watch has begun when the block begins, and ends with the block."""

    def __init__(self, route: Route, node: str, past: int, resumes: bool) -> None:
        self._route, self._node, self._past, self._resumes = route, node, past, resumes
        self.begun = self._lost = False
        self._connection: Connection
        self._stream: Any = None
        self._ready: list[Event] = []
        self._last: Event | None = None
        """The newest event of the node that we watch, among those that need not be handed out again."""

    async def __aenter__(self) -> Self:
        if not self.begun:
            kept = await self._subscribe(max(self._past, 1))
            self.begun, self._ready = True, kept if self._past else []
        return self

    async def __aexit__(self, *_: object) -> None:
        self._cancel()

    def _cancel(self) -> None:
        if self._stream is not None:
            self._stream.cancel()
            self._stream = None

    async def __aiter__(self) -> AsyncIterator[Event]:
        async with contextlib.nullcontext() if self.begun else self:
            while True:
                yield await self.next()

    async def next(self) -> Event:
        while not self._ready:
            await (self._resume() if self._stream is None else self._receive())
        return self._ready.pop(0)

    async def _subscribe(self, past: int) -> list[Event]:
        """The stream opens before we read the past, so no event falls between the two."""
        self._cancel()
        connection = await self._route.choose(self._node)
        stream = connection.start_stream("Watch", pb.WatchRequest(follow=True), None)
        try:
            await self._route.wire.finish(stream.initial_metadata())
            replies = await connection.collect("Watch", pb.WatchRequest(past=past), CONNECT_TIMEOUT)
            if stream.done():
                await self._route.wire.next_reply(stream)  # raises the reason, such as too many watchers
        except BaseException as error:
            stream.cancel()
            if isinstance(error, grpc.RpcError):
                raise connection.explained(error) from None
            raise
        kept = list(map(event_from_proto, replies))
        self._connection, self._stream, self._last = connection, stream, kept[-1] if kept else None
        return kept

    async def _receive(self) -> None:
        try:
            reply = await self._route.wire.next_reply(self._stream)
        except grpc.RpcError as error:
            self._route.retire(self._connection)
            problem = self._connection.explained(error)
        except BaseException:
            self._cancel()  # a cancelled read ends the stream, and the caller may want to read on
            raise
        else:
            if reply is not None:
                return self._take(event_from_proto(reply))
            problem = NotAnswering(f"{self._connection} has ended the watch")
        self._cancel()
        if not (self._resumes and isinstance(problem, NotAnswering)):
            raise problem
        return None

    def _take(self, event: Event) -> None:
        if self._last is not None and event.number <= self._last.number:
            return
        self._last = event
        self._ready.append(event)
        deposed = event.kind == "quorum-lost" or (event.kind == "coordinator" and event.node != event.reporter)
        if deposed and self._connection.node and not self._node:
            self._cancel()  # only the coordinator tells of its decisions, so we follow it

    async def _resume(self) -> None:
        """One attempt to find a node again."""
        await self._route.wire.wait((), RETRY)
        last = self._last
        try:
            kept = await self._subscribe(KEPT)
        except NotAnswering as error:
            if not self._lost:
                self._ready.append(self._note(LOST, f"the watch waits for an answer: {error}"))
            self._lost = True
            return
        was_lost, self._lost = self._lost, False
        if last is not None and last in kept:
            back = self._note(BACK, f"the watch goes on with {self._connection}, and no event is missing")
            self._ready += [back] * was_lost + kept[kept.index(last) + 1 :]
            return
        since = f"since {local_time(last.time)}" if last else "until now"
        self._ready.append(self._note(GAP, f"events {since} may be missing: the watch goes on with {self._connection}"))
        self._ready += [event for event in kept if last is None or event.time > last.time]

    def _note(self, kind: str, text: str) -> Event:
        return Event(0, time.time(), time.monotonic(), self._connection.node, kind, "", "", "", text, {})
