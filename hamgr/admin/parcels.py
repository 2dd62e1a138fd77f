"""Carries bulky data between the handlers of two nodes, at a pace that leaves the links to the heartbeats."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Protocol

from google.protobuf.message import DecodeError

from hamgr.admin.chunks import PART
from hamgr.admin.peer_requests import Links, OutgoingRequests
from hamgr.core.messages import Packet, Parcel

ROOM = 1000
"""Bytes of data in a parcel on a network: its frame needs no IP fragments."""

FRAMING = 100
"""Bytes that a frame adds, roughly."""

SHARE = 5
"""Parcels take a fifth of a serial line or a disk link."""

BURST = 1000
"""Bytes that may go ahead of that share."""

PAUSE = 0.005
"""Seconds before each question, at least."""

REPEAT = 0.5
"""Seconds after which a question is sent again on a network."""

Handler = Callable[[str, bytes], bytes]
"""Takes the sender and its data, and returns the answer at once. It may get a parcel twice, or raise DecodeError."""

LateHandler = Callable[[str, bytes], Awaitable[bytes]]
"""As `Handler`, for an answer that waits for a disk. After an OSError no answer is sent."""


class PacedLinks(Links, Protocol):
    def byte_time(self, to: str) -> float: ...


class Parcels:
    """heard: the peers that are heard now, each with its incarnation."""

    def __init__(self, links: PacedLinks, heard: Callable[[], Mapping[str, int]]) -> None:
        self.heard = heard
        self._links = links
        self._asked: OutgoingRequests[Parcel] = OutgoingRequests(links)
        self._handlers: dict[str, Handler] = {}
        self._late_handlers: dict[str, LateHandler] = {}
        self._answering: dict[tuple[str, str], asyncio.Task[None]] = {}
        self._free_at: dict[str, float] = {}

    def serve(self, topic: str, handler: Handler) -> None:
        self._handlers[topic] = handler

    def serve_later(self, topic: str, handler: LateHandler) -> None:
        """It works on one question of each peer at a time. Others are dropped meanwhile, and will be repeated."""
        self._late_handlers[topic] = handler

    def is_slow(self, peer: str) -> bool:
        return self._links.byte_time(peer) > 0

    def room(self, peer: str) -> int:
        """Bytes that a parcel to this peer should have at most."""
        return PART if self.is_slow(peer) else ROOM

    def tell_all(self, topic: str, data: bytes) -> None:
        """Send it once. A peer whose slow link has had its share gets nothing."""
        for peer, life in self.heard().items():
            if self._wait(peer) <= self._cost(peer, BURST):
                self.tell(peer, life, topic, data)

    def is_idle(self, peer: str) -> bool:
        """No earlier parcel counts against the share of its link."""
        return not self._wait(peer)

    def tell(self, peer: str, life: int, topic: str, data: bytes) -> None:
        self._count(peer, data)
        self._links.send(peer, life, Parcel(topic, data))

    async def ask(self, peer: str, topic: str, data: bytes, attempts: int) -> bytes | None:
        """None if the peer is not heard or does not answer. Release 0.1.0 never answers."""
        question = Parcel(topic, data, question=self._asked.number())
        for _ in range(attempts):
            await asyncio.sleep(max(PAUSE, self._wait(peer)))
            life = self.heard().get(peer)
            if life is None:
                break
            self._count(peer, data)
            answer = await self._asked.ask(peer, life, question.question, question, REPEAT + self._cost(peer, PART))
            if answer is not None:
                self._count(peer, answer.data)
                return answer.data
        return None

    def takes(self, packet: Packet) -> bool:
        """Is the packet this handler's? If so, it is dealt with."""
        parcel = packet.body
        if not isinstance(parcel, Parcel):
            return False
        if parcel.answers:
            self._asked.told(packet.sender, parcel.answers, parcel)
        elif parcel.topic in self._handlers:
            with suppress(DecodeError):
                answer = Parcel(
                    parcel.topic, self._handlers[parcel.topic](packet.sender, parcel.data), answers=parcel.question
                )
                if parcel.question:
                    self._links.send(packet.sender, packet.incarnation, answer)
        elif parcel.topic in self._late_handlers and (packet.sender, parcel.topic) not in self._answering:
            self._answering[packet.sender, parcel.topic] = asyncio.create_task(self._answer_later(packet, parcel))
        return True

    async def _answer_later(self, packet: Packet, parcel: Parcel) -> None:
        try:
            with suppress(DecodeError, OSError):
                data = await self._late_handlers[parcel.topic](packet.sender, parcel.data)
                self._links.send(packet.sender, packet.incarnation, Parcel(parcel.topic, data, answers=parcel.question))
        finally:
            del self._answering[packet.sender, parcel.topic]

    def _cost(self, peer: str, size: int) -> float:
        return (size + FRAMING) * self._links.byte_time(peer) * SHARE

    def _wait(self, peer: str) -> float:
        return max(0.0, self._free_at.get(peer, 0.0) - time.monotonic()) if self.is_slow(peer) else 0.0

    def _count(self, peer: str, data: bytes) -> None:
        self._free_at[peer] = time.monotonic() + self._wait(peer) + self._cost(peer, len(data))
