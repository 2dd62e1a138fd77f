"""Keeps the audit record the same on all nodes.

A node sends each new entry once. Besides, it compares checksums with each peer, and halves a range that differs until
the peer's entries fit into one parcel. That fills any gap: after a lost packet, an absence, or a damaged file.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress

from google.protobuf.message import DecodeError

from hamgr.admin.audit.entries import END, Entries
from hamgr.admin.parcels import Parcels
from hamgr.v1 import admin_pb2 as pb

NEWS, COMPARE = "audit-entry", "audit"

LOOK = 1.0
"""Seconds between two looks for peers that have come back."""

REPEAT = 15.0
"""Seconds between two comparisons with a peer that stays."""

ATTEMPTS = 4


class Sharing:
    """keep: takes an entry that a peer has sent."""

    def __init__(self, entries: Entries, parcels: Parcels, keep: Callable[[pb.AuditEntry], object]) -> None:
        self._entries, self._parcels, self._keep = entries, parcels, keep
        parcels.serve(NEWS, self._told)

    def tell(self, entry: pb.AuditEntry) -> None:
        self._parcels.tell_all(NEWS, entry.SerializeToString())

    async def run(self) -> None:
        """Compare with one peer after the other, so that only the first has to send what is missing here."""
        self._parcels.serve(COMPARE, self._compared)
        clock = asyncio.get_running_loop().time
        due: dict[tuple[str, int], float] = {}
        while True:
            await asyncio.sleep(LOOK)
            due = {life: due.get(life, 0.0) for life in self._parcels.heard().items()}
            for peer, life in [one for one, at in due.items() if at <= clock()]:
                with suppress(DecodeError):
                    await self._fetch(peer)
                due[peer, life] = clock() + REPEAT

    async def _fetch(self, peer: str) -> None:
        """Get what the peer has and this node lacks, the newest first."""
        ranges = [(0, END)]
        while ranges:
            low, high = ranges.pop()
            ours = self._entries.range(low, high).SerializeToString()
            answer = await self._parcels.ask(peer, COMPARE, ours, ATTEMPTS)
            if answer is None:
                return
            difference = pb.AuditDifference.FromString(answer)
            for entry in difference.entries:
                self._keep(entry)
            if low < difference.middle < high:
                ranges += [(low, difference.middle), (difference.middle, high)]

    def _told(self, peer: str, data: bytes) -> bytes:
        self._keep(pb.AuditEntry.FromString(data))
        return b""

    def _compared(self, peer: str, data: bytes) -> bytes:
        return self._entries.difference(pb.AuditRange.FromString(data), self._parcels.room(peer)).SerializeToString()
