"""The port's one connection to hamgrd. Requests and answers stay bytes, and each call is a stream of answers."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc

from hamgr.admin.calls import SERVICE, metadata_of
from hamgr.admin.roles import Caller
from hamgr.config.model import Role

PROBE = 2.0
"""Seconds between two checks whether hamgrd answers."""

SILENCE = 5.0
"""Seconds without an answer, after which clients are sent to another node."""

ANY_VIEWER = Caller("viewer", Role.VIEWER, "network")
"""Asks for what all clients share."""


class Upstream:
    def __init__(self, socket: Path) -> None:
        self._channel: Any = grpc.aio.insecure_channel(f"unix:{socket}", [("grpc.max_receive_message_length", -1)])
        self.answers = True

    @contextmanager
    def call(self, caller: Caller, method: str, request: bytes, timeout: float | None = None) -> Iterator[Any]:
        start = self._channel.unary_stream(f"/{SERVICE.full_name}/{method}")
        call = start(request, metadata=metadata_of(caller), timeout=timeout)
        try:
            yield call
        finally:
            call.cancel()

    async def read(
        self, method: str, request: bytes, timeout: float | None = None, caller: Caller = ANY_VIEWER
    ) -> list[bytes]:
        """All answers of a call. Raises grpc.RpcError."""
        with self.call(caller, method, request, timeout) as call:
            return [answer async for answer in call]

    async def probe(self) -> None:
        """This process answers the clients' pings, so they can't notice a frozen hamgrd themselves."""
        while True:
            await asyncio.sleep(PROBE)
            asked = asyncio.create_task(self.read("Watch", b""))  # for no events: the cheapest call
            await asyncio.wait([asked], timeout=SILENCE)
            self.answers = asked.done()
            await asked
            self.answers = True
