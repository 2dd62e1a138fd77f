"""Takes the streams that peers dialled, and ends those of everybody else."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

import grpc

from hamgr.links.codec import RejectReason
from hamgr.links.link import Listener
from hamgr.v1 import cluster_pb2 as pb
from hamgr.v1 import cluster_pb2_grpc as pb_grpc

if TYPE_CHECKING:
    from hamgr.links.tls import Credentials

log = logging.getLogger(__name__)

ENDS_STREAM = frozenset(
    {
        RejectReason.UNAUTHENTICATED,
        RejectReason.MALFORMED,
        RejectReason.OTHER_CLUSTER,
        RejectReason.TOO_LARGE,
        RejectReason.OTHER_SPEAKER,
        RejectReason.UNKNOWN_NODE,
    }
)
"""Who sends such a frame is no peer of ours; a stream of them is ended."""

FIRST_FRAME = 5.0
"""Seconds in which a stream must bring an authentic frame; what waits longer is no peer."""

LAST_WORDS = 1.0
"""Seconds for the streams to end with their server."""

MAX_STRANGERS = 64
"""Streams that brought no authentic frame yet; one more ends the oldest, so that strangers keep no peer out."""


class Acceptor(pb_grpc.PeerServicer):
    """Nothing is sent back on the streams. credentials: None if the diallers have no certificates."""

    def __init__(self, link: str, listener: Listener, credentials: Credentials | None) -> None:
        self._link = link
        self._listener = listener
        self._credentials = credentials
        self._strangers: dict[asyncio.Timeout, None] = {}
        self._streams: set[asyncio.Task[object]] = set()

    async def ended(self) -> None:
        """Wait for what a server that was stopped leaves for the loop to do; a loop that ends before it logs errors."""
        if self._streams:
            await asyncio.wait(self._streams, timeout=LAST_WORDS)
        await asyncio.sleep(0)  # gRPC's own task takes the end of each

    async def Exchange(
        self, request_iterator: AsyncIterator[pb.Frame], context: grpc.aio.ServicerContext[pb.Frame, pb.Frame]
    ) -> AsyncIterator[pb.Frame]:
        if task := asyncio.current_task():
            self._streams.add(task)
            task.add_done_callback(self._streams.discard)
        source, speakers = context.peer(), self._speakers(context)
        try:
            async with asyncio.timeout(FIRST_FRAME) as patience:
                self._admit(patience)
                try:
                    async for frame in request_iterator:
                        rejected = self._listener.received(self._link, frame.data, source, speakers)
                        if rejected in ENDS_STREAM:
                            if rejected is RejectReason.OTHER_SPEAKER:
                                self._tell_impostor(source, speakers)
                            await context.abort(grpc.StatusCode.UNAUTHENTICATED, rejected.value)
                        if rejected is None and patience in self._strangers:
                            del self._strangers[patience]
                            patience.reschedule(None)
                finally:
                    self._strangers.pop(patience, None)
        except TimeoutError:
            await context.abort(grpc.StatusCode.UNAUTHENTICATED, "no authentic frame in time")
        return
        yield  # an async generator that never yields: the answer stream stays empty

    def _speakers(self, context: grpc.aio.ServicerContext[pb.Frame, pb.Frame]) -> frozenset[str] | None:
        """For whom the dialler's certificate lets it speak; None without certificates."""
        if self._credentials is None:
            return None
        names = [name.decode(errors="replace") for name in context.peer_identities() or ()]
        return self._credentials.speakers(names, next(iter(context.auth_context()["x509_pem_cert"])))

    def _admit(self, patience: asyncio.Timeout) -> None:
        """Count a stream among the strangers."""
        if len(self._strangers) >= MAX_STRANGERS:
            oldest = next(iter(self._strangers))
            del self._strangers[oldest]
            oldest.reschedule(asyncio.get_running_loop().time())
        self._strangers[patience] = None

    def _tell_impostor(self, source: str, speakers: frozenset[str] | None) -> None:
        text = (
            "link %s: closed a stream from %s: it has the certificate of %s, but spoke as another node; check that"
            " machine"
        )
        log.error(text, self._link, source, ", ".join(sorted(speakers or ())) or "nobody")
