"""The one wrapper round all calls of the admin service: it finds the caller, checks the role, and tells the audit.

All calls arrive on the local socket, which only hamgrd's own user can open. `hamgr.admin.port` passes calls from the
network on to it, and names their caller in the metadata.
"""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from typing import Any, Protocol, TypeVar

from hamgr.admin import roles
from hamgr.admin.failures import CallFailed
from hamgr.admin.roles import Caller
from hamgr.config.model import Role
from hamgr.v1 import admin_pb2 as pb

T = TypeVar("T")

SERVICE = pb.DESCRIPTOR.services_by_name["Admin"]
_CALLER = "hamgr-caller"


class Audit(Protocol):
    """Is called round each change. It awaits `carry_out` once, and returns or raises what that does.

    `carry_out` raises CallFailed if the caller's role is too low. It is cancelled if the client goes away.
    """

    async def __call__(self, caller: Caller, method: str, request: Any, carry_out: Callable[[], Awaitable[T]]) -> T: ...


async def unrecorded(caller: Caller, method: str, request: Any, carry_out: Callable[[], Awaitable[T]]) -> T:
    return await carry_out()


def metadata_of(caller: Caller) -> tuple[tuple[str, str], ...]:
    return ((_CALLER, json.dumps(caller)),)


def caller_of(request: Any, context: Any) -> Caller:
    if named := dict(context.invocation_metadata()).get(_CALLER):
        name, role, address = json.loads(named)
        return Caller(name, Role(role), address)
    return Caller(getattr(request, "operator", "") or "local", Role.ADMIN)


class Checked:
    """Has each method of `service`, wrapped."""

    def __init__(self, service: object, audit: Audit) -> None:
        self._audit = audit
        for method in SERVICE.methods:
            wrap = self._stream if method.server_streaming else self._unary
            setattr(self, method.name, wrap(method.name, getattr(service, method.name)))

    def _unary(self, method: str, answer: Any) -> Any:
        audit = self._audit if roles.changes(method) else unrecorded

        async def call(request: Any, context: Any) -> Any:
            caller = caller_of(request, context)
            if caller.address and hasattr(request, "operator"):
                request.operator = caller.name

            async def carry_out() -> Any:
                roles.check(caller, method)
                return await answer(request, context)

            try:
                return await audit(caller, method, request, carry_out)
            except CallFailed as failure:
                await failure.abort(context)

        return call

    def _stream(self, method: str, answers: Any) -> Any:
        assert not roles.changes(method), f"the audit can't record the stream {method}"

        async def call(request: Any, context: Any) -> AsyncIterator[Any]:
            try:
                roles.check(caller_of(request, context), method)
                async with aclosing(answers(request, context)) as stream:
                    async for answer in stream:
                        yield answer
            except CallFailed as failure:
                await failure.abort(context)

        return call
