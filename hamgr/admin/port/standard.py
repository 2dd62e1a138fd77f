"""gRPC's standard services on the port: health, and reflection."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import grpc
from grpc_health.v1 import health_pb2
from grpc_reflection.v1alpha import reflection, reflection_pb2
from grpc_reflection.v1alpha._async import ReflectionServicer

from hamgr.admin.calls import SERVICE

HEALTH = "grpc.health.v1.Health"
LOOK = 0.5
"""Seconds between two looks at the health, for a client that watches it."""

Answer = Callable[[AsyncIterator[bytes], Any], Awaitable[None]]

_Health = health_pb2.HealthCheckResponse


class StandardServices:
    """methods: by path."""

    def __init__(self, serving: Callable[[], bool]) -> None:
        self._serving = serving
        self._reflection = ReflectionServicer((SERVICE.full_name, HEALTH, reflection.SERVICE_NAME))
        self.methods: dict[str, Answer] = {
            f"/{HEALTH}/Check": self._check,
            f"/{HEALTH}/Watch": self._watch,
            f"/{reflection.SERVICE_NAME}/ServerReflectionInfo": self._reflect,
            "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": self._reflect,  # the same messages
        }

    def _health(self, request: bytes) -> Any:
        if health_pb2.HealthCheckRequest.FromString(request).service not in ("", SERVICE.full_name):
            return _Health(status=_Health.SERVICE_UNKNOWN)
        return _Health(status=_Health.SERVING if self._serving() else _Health.NOT_SERVING)

    async def _check(self, requests: AsyncIterator[bytes], context: Any) -> None:
        health = self._health(await anext(requests, b""))
        if health.status == _Health.SERVICE_UNKNOWN:
            await context.abort(grpc.StatusCode.NOT_FOUND, f"served here: {SERVICE.full_name}")
        await context.write(health.SerializeToString())

    async def _watch(self, requests: AsyncIterator[bytes], context: Any) -> None:
        request, told = await anext(requests, b""), None
        while True:
            if (health := self._health(request)) != told:
                told = health
                await context.write(health.SerializeToString())
            await asyncio.sleep(LOOK)

    async def _reflect(self, requests: AsyncIterator[bytes], context: Any) -> None:
        parsed = (reflection_pb2.ServerReflectionRequest.FromString(request) async for request in requests)
        async for answer in self._reflection.ServerReflectionInfo(parsed, context):
            await context.write(answer.SerializeToString())
