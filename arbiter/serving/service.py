"""Serves the sessions of all clusters: each node's reports come in on its stream, and the answers go out on it."""

from __future__ import annotations

import asyncio
import logging
import secrets
import time
from collections.abc import AsyncIterator, Iterable, Mapping
from typing import Any

import grpc

from arbiter.config import Limits
from arbiter.enrolment.authority import OwnCertificate
from arbiter.serving.admission import Admission, Client, TurnedAway, certificate_of, source_of
from arbiter.serving.handler import ClusterHandler, NodeSession
from arbiter.serving.rate_limit import RateLimit
from arbiter.serving.refusals import Refusals
from arbiter.votes.keeper import Keeper
from hamgr.core.messages import ArbiterReport
from hamgr.links.acceptor import ENDS_STREAM
from hamgr.links.arbiter_names import ARBITER, LINK
from hamgr.links.codec import Codec, Rejected
from hamgr.links.counters import Counters
from hamgr.links.keys import Keys
from hamgr.state.explanations import Explanations
from hamgr.v1 import arbiter_pb2_grpc as pb_grpc
from hamgr.v1 import cluster_pb2 as pb

log = logging.getLogger("hamgr-arbiter")

FIRST_REPORT = 5.0
"""Seconds in which a stream must bring an authentic report; what waits longer is no node."""

SILENT_OF_A_CLUSTER = 8
"""Streams with a certificate of one cluster and without a report yet; one more ends the oldest."""

STREAMS_OF_A_NODE = 4
"""One that it uses, and one whose end we have not seen yet; and the same of a copy of its machine, which must not push
it out. One more ends the oldest."""


class ArbiterService(pb_grpc.ArbiterServicer):
    """All clusters behind one address. keys: of those that have a key file."""

    def __init__(
        self,
        keys: Mapping[str, Keys],
        keeper: Keeper,
        admission: Admission | None = None,
        limits: Limits | None = None,
        refusals: Refusals | None = None,
        explanations: Explanations | None = None,
    ) -> None:
        self.keeper = keeper
        self._explanations = explanations
        self._admission = admission or Admission(keys)
        self._limits = limits or Limits()
        self.refusals = refusals or Refusals()
        self.counters = Counters()
        self._silent: dict[str, dict[asyncio.Task[str], None]] = {}
        self._clients: dict[asyncio.Task[str], Client] = {}
        self._streams: dict[str, dict[str, list[asyncio.Task[str]]]] = {}
        self._ended: dict[asyncio.Task[str], tuple[grpc.StatusCode, str]] = {}
        self._incarnation = secrets.randbits(63) | 1
        self._handlers: dict[str, ClusterHandler] = {}
        self.serve(keys)

    # -- sessions -----------------------------------------------------------------------------------------------

    async def Session(  # type: ignore[override]
        self, request_iterator: AsyncIterator[pb.Frame], context: grpc.aio.ServicerContext[pb.Frame, pb.Frame]
    ) -> None:
        """Writes what goes out itself: to yield it to gRPC costs a task and a wait for each answer."""
        try:
            client = self._admission.admit(context)
        except TurnedAway as turned_away:
            self.refusals.note("session", str(turned_away), context.peer())
            # A certificate that was good in the handshake says who it is; he may not, all the same.
            code = grpc.StatusCode.PERMISSION_DENIED if certificate_of(context) else grpc.StatusCode.UNAUTHENTICATED
            await context.abort(code, str(turned_away))
        handler = self._handlers[client.cluster]
        opened: asyncio.Future[NodeSession] = asyncio.get_running_loop().create_future()
        reader = asyncio.create_task(self._read(client, handler, request_iterator, source_of(context), opened))
        self._clients[reader] = client
        try:
            waited: set[asyncio.Future[Any]] = {reader, opened}
            self._admit(reader, client)
            await asyncio.wait(waited, timeout=FIRST_REPORT, return_when=asyncio.FIRST_COMPLETED)
            self._known(reader, client)
            if not reader.done() and not opened.done():
                await context.abort(grpc.StatusCode.UNAUTHENTICATED, f"no report within {FIRST_REPORT:g} s")
            if opened.done() and not reader.done():
                session = opened.result()
                await self._write(session, reader, context)
                if session.closing.done():
                    await context.abort(grpc.StatusCode.UNAVAILABLE, session.closing.result())
            if reader.cancelled():
                code, reason = self._ended.get(reader, (grpc.StatusCode.UNAVAILABLE, "the arbiter is shutting down"))
                self.refusals.note("session", reason, context.peer())
                await context.abort(code, reason)
            if found := reader.result():
                await context.abort(grpc.StatusCode.UNAUTHENTICATED, found)
        finally:
            self._leave(reader, client)
            if opened.done() and not opened.cancelled():
                handler.ended(opened.result())

    @staticmethod
    async def _write(
        session: NodeSession,
        reader: asyncio.Task[str],
        context: grpc.aio.ServicerContext[pb.Frame, pb.Frame],
    ) -> None:
        """Send what goes out on a session, until nothing comes in anymore or we end it."""
        outgoing = session.outgoing
        for end in (reader, session.closing):
            end.add_done_callback(lambda _end: outgoing.wake())
        while not reader.done() and not session.closing.done():
            await outgoing.wait()
            while (data := outgoing.take()) is not None:
                await context.write(pb.Frame(data=data))

    async def _read(
        self,
        client: Client,
        handler: ClusterHandler,
        frames: AsyncIterator[pb.Frame],
        source: str,
        opened: asyncio.Future[NodeSession],
    ) -> str:
        """Take reports until the stream ends; returns why it must be ended, or ""."""
        session: NodeSession | None = None
        limit = RateLimit()
        async for frame in frames:
            try:
                packet = handler.codec.unseal(LINK, frame.data, client.speakers).packet
            except Rejected as rejected:
                self.counters.rejected(LINK, rejected.reason, source)
                if rejected.reason in ENDS_STREAM:
                    return rejected.reason.value
                packet = None
            if packet is not None and isinstance(packet.body, ArbiterReport):
                if session is None or (session.node, session.incarnation) != (packet.sender, packet.incarnation):
                    if session is not None:
                        return "a stream must carry the reports of only one hamgrd process"
                    if refused := self._open(client.cluster, packet.sender):
                        return refused
                    session = NodeSession(packet.sender, packet.incarnation, source)
                    opened.set_result(session)
                if packet.to_incarnation == handler.codec.incarnation:
                    handler.report(session, packet.body)
                else:
                    # Meant for an earlier life of ours, or not for any: it may be a recording of a life that is over.
                    # The answer tells our life, and only to a life that lives; what counts is said again to it.
                    handler.greet(session)
            if wait := limit.wait(time.monotonic(), self._share(client.cluster)):
                await asyncio.sleep(wait)
        return ""

    # -- bounds -------------------------------------------------------------------------------------------------

    def _share(self, cluster: str) -> float:
        """Reports a second for each stream of a cluster."""
        streams = sum(map(len, self._streams.get(cluster, {}).values()))
        return self._limits.reports / max(1, streams)

    def _admit(self, reader: asyncio.Task[str], client: Client) -> None:
        """Count a stream that has said nothing yet. Those of one cluster don't push those of another out."""
        silent = self._silent.setdefault(client.cluster if client.serial else "", {})
        if len(silent) >= (SILENT_OF_A_CLUSTER if client.serial else self._limits.strangers):
            self._end(next(iter(silent)), grpc.StatusCode.RESOURCE_EXHAUSTED, "too many streams without a report")
        silent[reader] = None

    def _known(self, reader: asyncio.Task[str], client: Client) -> None:
        pool = client.cluster if client.serial else ""
        silent = self._silent.get(pool, {})
        silent.pop(reader, None)
        if not silent:
            self._silent.pop(pool, None)

    def _open(self, cluster: str, node: str) -> str:
        """Count a stream as this node's; returns why it can't be, or ""."""
        task = asyncio.current_task()
        assert task is not None
        nodes = self._streams.setdefault(cluster, {})
        if node not in nodes and len(nodes) >= self._limits.nodes:
            return f"{len(nodes)} nodes of cluster {cluster} are here, and limits.nodes allows {self._limits.nodes}"
        streams = nodes.setdefault(node, [])
        while len(streams) >= STREAMS_OF_A_NODE:
            self._end(streams[0], grpc.StatusCode.ABORTED, f"{node} has opened newer streams")
        streams.append(task)
        return ""

    def _end(self, reader: asyncio.Task[str], code: grpc.StatusCode, reason: str) -> None:
        self._ended[reader] = (code, reason)
        client = self._clients[reader]
        self._known(reader, client)
        self._close_stream(reader, client)
        reader.cancel()

    def _leave(self, reader: asyncio.Task[str], client: Client) -> None:
        self._known(reader, client)
        self._close_stream(reader, client)
        self._clients.pop(reader, None)
        self._ended.pop(reader, None)
        reader.cancel()

    def _close_stream(self, reader: asyncio.Task[str], client: Client) -> None:
        nodes = self._streams.get(client.cluster, {})
        for node, streams in list(nodes.items()):
            if reader in streams:
                streams.remove(reader)
            if not streams:
                del nodes[node]
        if not nodes:
            self._streams.pop(client.cluster, None)

    # -- clusters -----------------------------------------------------------------------------------------------

    def serve(self, keys: Mapping[str, Keys]) -> None:
        """Serve these clusters too, with these keys from now on."""
        for cluster, found in keys.items():
            if cluster in self._handlers:
                self._handlers[cluster].codec.reload(found.keys, found.active)
            else:
                codec = Codec(cluster, ARBITER, found.keys, found.active, self._incarnation)
                explained = self._explanations.keep if self._explanations is not None else None
                self._handlers[cluster] = ClusterHandler(cluster, codec, self.keeper, explained)

    async def drop(self, clusters: Iterable[str]) -> None:
        """Serve these no longer. `look` has ended their streams before, if they are no longer admitted."""
        for cluster in clusters:
            handler = self._handlers.pop(cluster, None)
            if handler is not None:
                await handler.close()

    def present(self, own: OwnCertificate, bundle: str) -> None:
        """What this process shows from now on, and whom it believes; of use when there are others like it."""

    def look(self) -> list[str]:
        """End the streams of whoever may stay no longer; returns the reasons, one for each."""
        reasons = []
        for reader, client in list(self._clients.items()):
            if (objection := self._admission.objection(client)) and not reader.done():
                self._end(reader, grpc.StatusCode.PERMISSION_DENIED, objection)
                reasons.append(objection)
        return reasons

    @property
    def clusters(self) -> frozenset[str]:
        return frozenset(self._handlers)

    @property
    def healthy(self) -> bool:
        """Whether every vote that was asked for lately could be kept."""
        return not any(handler.trouble for handler in self._handlers.values())

    def facts(self, cluster: str) -> list[dict[str, Any]]:
        """What is known of each node of a cluster since the arbiter started."""
        handler = self._handlers.get(cluster)
        return [] if handler is None else handler.facts()

    async def close(self) -> None:
        for handler in self._handlers.values():
            await handler.close()
        await self.keeper.close()
        if self._explanations is not None:
            await self._explanations.close()
