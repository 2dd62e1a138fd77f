"""Takes each call from the network: finds the caller, checks the role, and chooses the way to the answer."""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import ExitStack
from functools import partial
from typing import Any
from urllib.parse import unquote

import grpc
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass

from hamgr.admin import roles
from hamgr.admin.calls import SERVICE
from hamgr.admin.failures import CallFailed, Reason
from hamgr.admin.port.feed import Feed
from hamgr.admin.port.pacing import Allowance, SharedReads, Slots, Turns, detached
from hamgr.admin.port.people import Person, person_of
from hamgr.admin.port.settings import Settings
from hamgr.admin.port.standard import StandardServices
from hamgr.admin.port.upstream import Upstream
from hamgr.admin.roles import Caller
from hamgr.config.model import Role
from hamgr.v1 import admin_pb2 as pb

CALLS, REQUESTS = 400, 16
"""At a time: all calls, and those that hamgrd works on for one client. Each role has its own."""

LARGEST_REQUEST = 16 << 10
"""Bytes, but for an admin, who may send a configuration."""

LONGEST_READ, LONGEST_CALL = 30.0, 1800.0
"""Seconds, whatever deadline the client has set. A test of many fence devices takes long."""

REFUSALS_AN_HOUR = 30
"""That go into the log, and of each person into the audit record. More could push real changes out of it."""

_METHODS = {f"/{SERVICE.full_name}/{method.name}": method.name for method in SERVICE.methods}


class Front(grpc.GenericRpcHandler):  # type: ignore[type-arg]
    def __init__(self, settings: Settings, upstream: Upstream, feed: Feed, log: Callable[[str], None]) -> None:
        self._settings, self._upstream, self._feed, self._log = settings, upstream, feed, log
        self._standard = StandardServices(self._serving).methods
        self._calls = {role: Slots(CALLS, f"calls of {role}s") for role in Role}
        self._requests = {role: Slots(REQUESTS, f"requests of {role}s") for role in Role}
        self._turns = {role: Turns() for role in Role}
        self._shared = {
            method: SharedReads(partial(upstream.read, method, timeout=LONGEST_READ))
            for method, rule in roles.METHODS.items()
            if rule.role is Role.VIEWER and not rule.changes
        }
        hourly = partial(Allowance, REFUSALS_AN_HOUR, 3600.0)
        self._logged = hourly()
        self._recorded: dict[str, Allowance] = defaultdict(hourly)
        self.closing = False

    async def idle(self) -> None:
        for slots in self._calls.values():
            await slots.all_free.wait()

    def service(self, handler_call_details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler[Any, Any]:
        # On the wire, each call is two streams. So one check serves all, before the request is read.
        return grpc.stream_stream_rpc_method_handler(partial(self._take, handler_call_details.method))

    async def _take(self, path: str, _stream: object, context: Any) -> None:
        address = unquote(context.peer()).partition(":")[2].rpartition(":")[0].strip("[]") or "unknown"
        try:
            person = self._person(path, context)
            with self._calls[person.role].one():
                await self._answer(person, address, path, _requests(context), context)
        except CallFailed as failure:
            if failure.reason is not Reason.NOT_SERVING and self._logged.take(time.monotonic()):
                self._log(f"refused a call from {address}: {failure}")
            await failure.abort(context)
        except DecodeError:
            await CallFailed(Reason.BAD_REQUEST, "the request is not a message of this method").abort(context)
        except grpc.aio.AioRpcError as error:
            await context.abort(error.code(), error.details() or "", tuple(error.trailing_metadata() or ()))

    def _person(self, path: str, context: Any) -> Person:
        pem = next(iter(context.auth_context().get("x509_pem_cert", ())), b"")
        try:
            return person_of(pem, self._settings.admin, self._settings.nodes, time.time())
        except CallFailed as failure:
            needed = roles.METHODS.get(_METHODS.get(path, ""), roles.Rule(Role.VIEWER)).role
            if failure.reason is not Reason.NO_ROLE or needed is None:
                raise
            text = f"{failure}; this call needs the role {needed}"
            raise CallFailed(Reason.NO_ROLE, text, role_needed=needed) from None

    async def _answer(
        self, person: Person, address: str, path: str, requests: AsyncIterator[bytes], context: Any
    ) -> None:
        if path in self._standard:
            await _while_valid(person, self._standard[path](requests, context))
            return
        if path not in _METHODS:
            raise CallFailed(Reason.UNKNOWN_METHOD, "this version of hamgrd does not have this method")
        caller, method = Caller(person.name, person.role, address), _METHODS[path]
        self._check(caller, method)
        request = _parsed(caller, method, await _while_valid(person, anext(requests, None)))
        if not self._serving():
            raise self._not_serving()
        if method == "Watch" and request.follow:
            await _while_valid(person, self._follow(request.past, context))
        elif method in self._shared:
            await _while_valid(person, self._read(caller, method, request.SerializeToString(), context))
        elif method == "StageConfig":  # the one change that ends when its caller hangs up
            await self._pass_on(caller, method, request.SerializeToString(), context)
        elif roles.changes(method):
            await self._change(caller, method, request.SerializeToString(), context)
        else:
            await _while_valid(person, self._pass_on(caller, method, request.SerializeToString(), context))

    def _check(self, caller: Caller, method: str) -> None:
        """hamgrd checks too. A forbidden change goes on to it, so that it records its refusal."""
        try:
            roles.check(caller, method)
        except CallFailed:
            if not roles.changes(method) or not self._recorded[caller.name].take(time.monotonic()):
                raise

    async def _follow(self, past: int, context: Any) -> None:
        place = self._feed.place(past)
        await context.send_initial_metadata(())  # tells the client that it misses nothing from now on
        await self._feed.follow(place, context.write)
        raise self._not_serving()

    async def _read(self, caller: Caller, method: str, request: bytes, context: Any) -> None:
        for answer in await self._shared[method].read(request):
            if method == "Describe":  # protobuf takes the last value of a field
                answer += pb.Description(caller=caller.name, role=caller.role).SerializeToString()
            await context.write(answer)

    async def _pass_on(self, caller: Caller, method: str, request: bytes, context: Any) -> None:
        with self._requests[caller.role].one():
            await self._turns[caller.role].wait()
            with self._upstream.call(caller, method, request, LONGEST_CALL) as call:
                async for answer in call:
                    await context.write(answer)

    async def _change(self, caller: Caller, method: str, request: bytes, context: Any) -> None:
        """hamgrd finishes a change whose caller hangs up, so the change keeps its slot until then."""
        with ExitStack() as slot:
            slot.enter_context(self._requests[caller.role].one())
            await self._turns[caller.role].wait()
            change = detached(self._upstream.read(method, request, LONGEST_CALL, caller))
            kept = slot.pop_all()
            change.add_done_callback(lambda _: kept.close())
        for answer in await asyncio.shield(change):
            await context.write(answer)

    def _serving(self) -> bool:
        return self._upstream.answers and not self.closing

    def _not_serving(self) -> CallFailed:
        state = "is stopping or restarting" if self.closing else "does not answer"
        return CallFailed(Reason.NOT_SERVING, f"hamgrd on {self._settings.node} {state}; ask another node")


async def _requests(context: Any) -> AsyncIterator[bytes]:
    """gRPC's own iterator prints a warning if a refused call leaves it unused."""
    while isinstance(request := await context.read(), bytes):
        yield request


def _parsed(caller: Caller, method: str, request: bytes | None) -> Any:
    if request is None:
        raise CallFailed(Reason.BAD_REQUEST, "the call has no request")
    if len(request) > LARGEST_REQUEST and (caller.role, method) != (Role.ADMIN, "StageConfig"):
        roles.check(caller, method)
        raise CallFailed(Reason.BAD_REQUEST, f"found a request of {len(request)} bytes, allowed {LARGEST_REQUEST}")
    message = GetMessageClass(SERVICE.methods_by_name[method].input_type).FromString(request)
    message.DiscardUnknownFields()  # they would keep equal reads apart
    return message


async def _while_valid(person: Person, work: Awaitable[Any]) -> Any:
    try:
        async with asyncio.timeout(person.expires - time.time()):
            return await work
    except TimeoutError:
        raise person.expired() from None
