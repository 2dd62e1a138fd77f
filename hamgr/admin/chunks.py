"""A text on its way to another node, in parts that the slowest serial line carries between its heartbeats.

One part is under way at a time; the receiver says how many it has, and the last one is repeated until it says more. So
no link is flooded, and a part that is lost costs no more than a wait.

The text may hold passwords, and frames with an HMAC key can be read on the way. So it goes encrypted to every node that
can open it. Release 0.1.0 can't, and says nothing of it when it answers the first part; therefore that one is empty.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from hamgr.core.messages import ConfigPart

PART = 256
"""Bytes: with its packet about 0.35 s of a line at 9,600 baud."""

MOST_PARTS = 256
MAX_TEXT = 1 << 20
"""Bytes of a text, whatever it was compressed to: far above any configuration."""


class TooLong(Exception):
    """A text that is too long to be sent; the text says how long it may be."""


@dataclass(frozen=True, slots=True)
class Chunks:
    """The parts of one text, in order, for who opens encrypted ones and for who does not; as many, and the first one is
    the same."""

    closed: Sequence[ConfigPart]
    plain: Sequence[ConfigPart]


def pack(push: int, text: bytes, check_only: bool, close: Callable[[bytes], bytes]) -> Chunks:
    """close: encrypts (`hamgr.links.envelope`). Raises TooLong."""
    packed = zlib.compress(text, 9)
    if len(text) > MAX_TEXT or len(packed) > PART * MOST_PARTS:
        raise TooLong(f"{len(text)} bytes, {len(packed)} compressed; allowed {MAX_TEXT} and {PART * MOST_PARTS}")
    closed = close(packed)
    # The longest text that a released node takes fills all its parts: then ours are a little longer, for the empty one.
    size = max(PART, -(-len(closed) // (MOST_PARTS - 1)))
    count = 1 + -(-len(closed) // size)

    def parts(data: bytes, encrypted: bool) -> list[ConfigPart]:
        pieces = (b"", *(data[start : start + size] for start in range(0, (count - 1) * size, size)))
        return [
            ConfigPart(push, index, count, piece, check_only, encrypted and index > 0)
            for index, piece in enumerate(pieces)
        ]

    return Chunks(parts(closed, True), parts(packed, False))


@dataclass(slots=True)
class Incoming:
    """What came so far of a text."""

    push: int
    count: int
    check_only: bool
    parts: list[bytes] = field(default_factory=list)
    closed: bool = False

    def take(self, part: ConfigPart) -> bool:
        """Note a part; True if it was the last one that was missing."""
        if part.count != self.count or part.index != len(self.parts) or self.complete:
            return False
        self.parts.append(part.data)
        self.closed = part.closed
        return self.complete

    @property
    def complete(self) -> bool:
        return len(self.parts) >= self.count

    def text(self, open_: Callable[[bytes], bytes]) -> bytes:
        """The whole text. open_: decrypts. Raises ValueError for what is none."""
        packed = b"".join(self.parts)
        unpacking = zlib.decompressobj()
        try:
            text = unpacking.decompress(open_(packed) if self.closed else packed, MAX_TEXT)
        except zlib.error as error:
            raise ValueError(str(error)) from None
        if not unpacking.eof:
            raise ValueError(f"it is not whole, or longer than {MAX_TEXT} bytes")
        return text
