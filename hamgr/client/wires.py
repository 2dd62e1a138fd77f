"""The only difference between the two clients: one blocks while it waits for gRPC, the other one uses asyncio.

All rules are written once, as coroutines over a `Wire`. With `BlockingWire` they never suspend, so they need no loop.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Collection
from typing import Any, Protocol

import grpc


class Wire(Protocol):
    """A call is gRPC's own object. Both kinds have `done`, `cancel` and `add_done_callback`."""

    library: Any
    """Has `secure_channel` and `insecure_channel`."""

    def start(self, method: Any, request: Any, timeout: float) -> Any:
        """Send a request that has one reply, and return the call."""

    async def reply(self, call: Any) -> Any:
        """Raises grpc.RpcError."""

    async def next_reply(self, call: Any) -> Any:
        """Of a stream; None at its end. Raises grpc.RpcError."""

    async def wait(self, calls: Collection[Any], seconds: float) -> None:
        """Until one of the calls is done, or the time is over."""

    async def finish(self, result: Any) -> None:
        """For a method of gRPC that blocks in one library, and is a coroutine in the other."""


class BlockingWire:
    library: Any = grpc

    def start(self, method: Any, request: Any, timeout: float) -> Any:
        return method.future(request, timeout=timeout)

    async def reply(self, call: Any) -> Any:
        return call.result()

    async def next_reply(self, call: Any) -> Any:
        return next(call, None)

    async def wait(self, calls: Collection[Any], seconds: float) -> None:
        done = threading.Event()
        for call in calls:
            call.add_done_callback(lambda _: done.set())
        done.wait(seconds)

    async def finish(self, result: Any) -> None:
        return


class AsyncWire:
    library: Any = grpc.aio

    def start(self, method: Any, request: Any, timeout: float) -> Any:
        return method(request, timeout=timeout)

    async def reply(self, call: Any) -> Any:
        return await call

    async def next_reply(self, call: Any) -> Any:
        reply = await call.read()
        return None if reply is self.library.EOF else reply

    async def wait(self, calls: Collection[Any], seconds: float) -> None:
        done = asyncio.Event()
        for call in calls:
            call.add_done_callback(lambda _: done.set())
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await done.wait()

    async def finish(self, result: Any) -> None:
        await result
