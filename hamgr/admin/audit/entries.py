"""One node's copy of the audit record, in memory. Copies that got the same entries are equal, in whatever order."""

from __future__ import annotations

import bisect
import os
import zlib
from array import array

from hamgr.machine.terminal import printable
from hamgr.v1 import admin_pb2 as pb

DONE, REFUSED, FAILED, DENIED, RUNNING, UNKNOWN = "done", "refused", "failed", "denied", "running", "unknown"

LOCAL = "local"
"""The address of a caller on the node itself."""

KEPT = 2000
KEPT_DENIED = 200
"""Denied calls have their own room, so that they never push a change out."""

LONGEST_NAME, LONGEST_WHAT, LONGEST_TEXT = 64, 120, 240
"""Bytes. An entry may have to pass a serial line in one frame."""

END = 1 << 63
"""Above every id."""

_RANDOM_BITS = 20


def new_id(now: float, highest: int = 0) -> int:
    """Milliseconds, then random bits. It is above `highest`, or a slow clock's entries would be dropped as old."""
    tick = max(int(now * 1000), (highest >> _RANDOM_BITS) + 1)
    return (tick << _RANDOM_BITS | int.from_bytes(os.urandom(3)) % (1 << _RANDOM_BITS)) % END


def one_line(text: str, longest: int) -> str:
    """A caller chooses these words. They must not look like a second entry."""
    data = printable(" ".join(text[: 4 * longest].split())).encode(errors="replace")
    return data.decode() if len(data) <= longest else data[: longest - 3].decode(errors="ignore") + "..."


class Entries:
    """Entries stay serialized: a parsed one takes five times the memory."""

    def __init__(self) -> None:
        self._ids = array("Q")
        self._checksums = array("L")
        self._denied = bytearray()
        self._packed: list[bytes] = []

    @property
    def highest(self) -> int:
        return self._ids[-1] if self._ids else 0

    def keep(self, entry: pb.AuditEntry) -> bool:
        """False if nothing changed: the entry is here already, or too old."""
        at = bisect.bisect_left(self._ids, entry.id)
        if at < len(self._ids) and self._ids[at] == entry.id:
            if pb.AuditEntry.FromString(self._packed[at]).revision >= entry.revision:
                return False
            self._drop(at)
        denied = entry.result == DENIED
        self._ids.insert(at, entry.id)
        self._checksums.insert(at, zlib.crc32(b"%d %d" % (entry.id, entry.revision)))
        self._denied.insert(at, denied)
        self._packed.insert(at, entry.SerializeToString())
        if self._denied.count(denied) <= (KEPT_DENIED if denied else KEPT):
            return True
        oldest = self._denied.index(denied)
        self._drop(oldest)
        return oldest != at

    def packed(self) -> list[bytes]:
        """All of them, the oldest first."""
        return list(self._packed)

    def range(self, low: int, high: int) -> pb.AuditRange:
        return pb.AuditRange(low=low, high=high, checksum=sum(self._checksums[self._between(low, high)]))

    def difference(self, theirs: pb.AuditRange, room: int) -> pb.AuditDifference:
        """What to tell a peer about its range, in about `room` bytes."""
        if self.range(theirs.low, theirs.high).checksum == theirs.checksum:
            return pb.AuditDifference()
        span = self._between(theirs.low, theirs.high)
        packed = self._packed[span]
        if len(packed) > 1 and sum(map(len, packed)) > room:
            return pb.AuditDifference(middle=self._ids[span.start + len(packed) // 2])
        return pb.AuditDifference(entries=map(pb.AuditEntry.FromString, packed))

    def _between(self, low: int, high: int) -> slice:
        return slice(bisect.bisect_left(self._ids, low), bisect.bisect_left(self._ids, high))

    def _drop(self, at: int) -> None:
        del self._ids[at], self._checksums[at], self._denied[at], self._packed[at]
