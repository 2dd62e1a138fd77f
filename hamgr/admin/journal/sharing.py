"""Keeps all nodes' events on each node.

A node sends each of its events once, at once. Besides, it asks each peer which streams have changed there, and fetches
the numbers that it lacks. That fills any gap: after a lost packet, an absence, or a damaged file.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from google.protobuf.message import DecodeError

from hamgr.admin.journal.keeping import Keeping
from hamgr.admin.journal.rows import Row, Stream, row_of
from hamgr.admin.journal.store import BATCH, Store
from hamgr.admin.parcels import ROOM, Parcels
from hamgr.links.wall_clocks import WallClocks
from hamgr.v1 import admin_pb2 as pb

NEWS, STREAMS, RANGE = "event", "event-streams", "event-range"

LOOK = 0.5
"""Seconds between two looks for peers that have come back."""

REPEAT = 15.0
"""Seconds between two questions to a peer that stays."""

ATTEMPTS = 4

FIRST_ROUNDS = 3
"""A peer that has never answered is asked so many times without a pause: its hamgrd may still be loading."""

SLOW_AGE, SLOW_LONGEST = 3600.0, 550
"""An event that is older than so many seconds, or longer than so many bytes, waits for a network link."""

RECENT = 3600.0
"""Seconds around a heartbeat in which a monotonic clock has not drifted much."""

_MOST_ROWS = 16
_FRAMING = 24
"""Bytes that a parcel adds to each event or stream."""


class _Silent(Exception):
    """The peer does not answer."""


@dataclass(slots=True)
class _Progress:
    """With one peer. changed: its count up to which we have all. fetched: the same for the numbers of each stream.
    rounds: those that it has left unanswered."""

    due: float = 0.0
    changed: int = 0
    fetched: dict[Stream, int] = field(default_factory=dict)
    answered: bool = False
    rounds: int = 0


class Sharing:
    def __init__(self, node: str, keeping: Keeping, parcels: Parcels, clocks: WallClocks) -> None:
        self._node, self._keeping, self._parcels, self._clocks = node, keeping, parcels, clocks
        self._progress: dict[tuple[str, int, bool, int], _Progress] = {}
        parcels.serve(NEWS, self._told)
        parcels.serve_later(STREAMS, self._streams)
        parcels.serve_later(RANGE, self._range)

    def silent(self) -> list[str]:
        """The peers that are heard, were asked, and never answered."""
        return [peer for (peer, *_), one in self._progress.items() if not one.answered and one.rounds >= FIRST_ROUNDS]

    def tell(self, rows: Sequence[Row]) -> int:
        """Send the first of them. Returns how many went into the parcel."""
        news = _packed(rows, ROOM)
        data = news.SerializeToString()
        for peer, life in self._parcels.heard().items():
            if not self._parcels.is_slow(peer):
                self._parcels.tell(peer, life, NEWS, data)
            elif self._parcels.is_idle(peer) and (short := _short(rows[: len(news.events)])):
                self._parcels.tell(peer, life, NEWS, _packed(short, self._parcels.room(peer)).SerializeToString())
        return len(news.events)

    async def run(self) -> None:
        """Ask one peer after the other, so that only the first has to send what is missing here."""
        while True:
            await asyncio.sleep(LOOK)
            # With another life, a network link or a new file here, all is compared again.
            keys = [(*one, self._parcels.is_slow(one[0]), self._keeping.files) for one in self._parcels.heard().items()]
            self._progress = {key: self._progress.get(key) or _Progress() for key in keys}
            for (peer, _life, slow, _files), progress in self._progress.items():
                if progress.due <= time.monotonic() and not self._keeping.problem:
                    try:
                        await self._fetch(peer, progress, SLOW_AGE if slow else float("inf"))
                    except _Silent:
                        progress.rounds += 1
                        if not progress.answered and progress.rounds < FIRST_ROUNDS:
                            continue
                    except (OSError, DecodeError):
                        pass  # `Keeping` tells of the disk, and the next round begins where this one did
                    progress.due = time.monotonic() + REPEAT

    async def _fetch(self, peer: str, progress: _Progress, age: float) -> None:
        """Get what the peer has and this node lacks, the newest first."""
        age = min(age, await self._keeping.ask(Store.age_kept))
        listed, changed = pb.EventStreams(changed=progress.changed, more=True), []
        while listed.more:
            question = pb.EventStreamsRequest(after=listed.changed, age=age)
            listed = pb.EventStreams.FromString(await self._ask(peer, STREAMS, question.SerializeToString()))
            progress.answered = True
            changed += [(Stream(one.reporter, one.life), one.high) for one in listed.streams]
        for stream, highest in reversed(changed):
            done, high, rows = progress.fetched.get(stream, 0), highest, list[Row]()
            while gap := await self._keeping.ask(partial(Store.newest_gap, stream=stream, low=done, high=high)):
                wanted = pb.EventRange(reporter=stream.reporter, life=stream.life, low=gap[0], high=gap[1], age=age)
                found = pb.KeptEvents.FromString(await self._ask(peer, RANGE, wanted.SerializeToString()))
                rows += self._rows(peer, found)
                high = min(max(found.rest, gap[0]), gap[1] - 1)
                if len(rows) >= BATCH or self._parcels.is_slow(peer):  # each write costs a sync
                    await self._keeping.ask(partial(Store.keep, rows=rows))
                    rows = []
            if rows:
                await self._keeping.ask(partial(Store.keep, rows=rows))
            progress.fetched[stream] = highest
        progress.changed = listed.changed

    async def _ask(self, peer: str, topic: str, question: bytes) -> bytes:
        answer = await self._parcels.ask(peer, topic, question, ATTEMPTS)
        if answer is None:
            raise _Silent
        return answer

    def _told(self, peer: str, data: bytes) -> bytes:
        with suppress(_Silent):
            self._keeping.keep(list(self._rows(peer, pb.KeptEvents.FromString(data))))
        return b""

    async def _streams(self, peer: str, data: bytes) -> bytes:
        wanted = pb.EventStreamsRequest.FromString(data)
        found = await self._keeping.ask(lambda store: store.streams(wanted.after, wanted.age, _MOST_ROWS))
        answer = pb.EventStreams(changed=wanted.after, more=len(found) == _MOST_ROWS)
        for stream, highest, changed in found:
            if answer.streams and answer.ByteSize() + len(stream.reporter) + _FRAMING > self._parcels.room(peer):
                answer.more = True
                break
            answer.streams.add(reporter=stream.reporter, life=stream.life, high=highest)
            answer.changed = changed
        return answer.SerializeToString()

    async def _range(self, peer: str, data: bytes) -> bytes:
        wanted = pb.EventRange.FromString(data)
        stream = Stream(wanted.reporter, wanted.life)
        rows = await self._keeping.ask(
            lambda store: store.range(stream, wanted.low, wanted.high, wanted.age, _MOST_ROWS)
        )
        fitting = _short(rows) if self._parcels.is_slow(peer) else rows
        answer = _packed(fitting, self._parcels.room(peer))
        if rows:
            answer.rest = (fitting[len(answer.events) - 1] if fitting else rows[-1]).number - 1
        return answer.SerializeToString()

    def _rows(self, peer: str, parcel: pb.KeptEvents) -> Iterator[Row]:
        """With times by this node's clock. Raises _Silent before a heartbeat has told the peer's clock."""
        sender = self._clocks.offset(peer, self._parcels.heard().get(peer, 0))
        if sender is None:
            raise _Silent
        boot = time.time() - time.monotonic()
        ahead = sender.beyond_doubt(parcel.boot - sender.seconds - boot)
        for kept in parcel.events:
            try:
                event = pb.Event.FromString(kept.event)
            except DecodeError:
                continue  # the sender's disk has damaged it
            if event.number >> 63:
                continue  # likewise, and SQLite has no such number
            own = self._clocks.offset(event.reporter, kept.life)
            if event.reporter == self._node:
                at = event.time
            elif own is not None and abs(event.monotonic + own.seconds - own.measured) < RECENT:
                # This holds also if the reporter's wall clock was set since, or was lost with a boot.
                at = event.time - own.beyond_doubt(event.time - (event.monotonic + own.seconds + boot))
            else:
                at = kept.time - ahead
            yield row_of(event, kept.life, at)


def _short(rows: Iterable[Row]) -> list[Row]:
    return [row for row in rows if len(row.data) <= SLOW_LONGEST]


def _packed(rows: Iterable[Row], room: int) -> pb.KeptEvents:
    """The first row, and the next ones that fit."""
    parcel = pb.KeptEvents(boot=time.time() - time.monotonic())
    for row in rows:
        room -= len(row.data) + _FRAMING
        if parcel.events and room < 0:
            break
        parcel.events.add(life=row.stream.life, time=row.time, event=row.data)
    return parcel
