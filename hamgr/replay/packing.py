"""The bytes of a recording. A segment is a gzip member, so `zcat` shows it, and segments can stand in one file.

Each line is `CRC KIND JSON`, and can be believed by itself: gzip's own checksum comes too late for a segment that a
power failure has ended. A segment has one `head`, the `rows` of its checkpoint, and then `steps`.
"""

from __future__ import annotations

import zlib
from typing import NamedTuple

FORMAT = 1

BEGINNING = b"\x1f\x8b\x08\x00\x00\x00\x00\x00"
"""Of each segment: gzip, without a name or a date."""

GZIP = 31
"""zlib's `wbits` for it."""

HEAD, ROWS, STEPS = b"head", b"rows", b"steps"


class Head(NamedTuple):
    """core: as `classes.CORE`. life: the daemon's incarnation. step: how many that life took before. at: seconds since
    1970. hidden: secrets were hidden in this segment."""

    format: int
    version: str
    core: str
    cluster: str
    node: str
    life: int
    step: int
    at: float
    hidden: bool = False


def line(kind: bytes, content: bytes) -> bytes:
    rest = kind + b" " + content
    return b"%08x %s\n" % (zlib.crc32(rest), rest)


def parts(found: bytes) -> tuple[bytes, bytes]:
    """The kind and the content of a line without its newline. Raises ValueError."""
    if found[:9] != b"%08x " % zlib.crc32(found[9:]):
        raise ValueError("a line does not match its checksum")
    kind, _, content = found[9:].partition(b" ")
    return kind, content


class Packer:
    """Packs one segment."""

    def __init__(self) -> None:
        self._zlib = zlib.compressobj(wbits=GZIP)

    def pack(self, lines: bytes) -> bytes:
        """A reader gets all these lines from the bytes so far."""
        return self._zlib.compress(lines) + self._zlib.flush(zlib.Z_SYNC_FLUSH)

    def end(self) -> bytes:
        return self._zlib.flush()
