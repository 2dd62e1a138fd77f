"""Finds the segments of a recording, and what is whole in each. The file may come from anybody."""

from __future__ import annotations

import json
import mmap
import stat
import zlib
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from hamgr.config.tables.events import MOST_MB
from hamgr.replay.packing import BEGINNING, FORMAT, GZIP, HEAD, ROWS, STEPS, Head, parts
from hamgr.replay.shelf import FOLDER, stored_in

MOST_BYTES = (MOST_MB + 100) << 20
LONGEST_SEGMENT = 32 << 20
LONGEST_LINE = 4 << 20
"""Both unpacked."""

MOST_UNREADABLE = 20
"""Segments in a row. After that, nobody looks for a good one."""

LAST_TIME = 2.0**35
"""Seconds. A later time is no date that can be printed."""

_CHUNK = 4096


class Unusable(Exception):
    """Nothing more can be read from this recording; the text says why."""


@dataclass(slots=True)
class Segment:
    """place: for messages. rows, steps: the contents of its whole lines; there is no head only if it is damaged.

    damage: why the rest can't be read. is_closed: it has the end that a daemon writes if it is not killed.
    """

    place: str
    head: Head | None = None
    rows: list[bytes] = field(default_factory=list)
    steps: list[bytes] = field(default_factory=list)
    damage: str = ""
    is_closed: bool = False


def segments(path: Path) -> Iterator[Segment]:
    """Of a file, of a folder of segments, or of the state directory around that. Raises Unusable or OSError."""
    unreadable = 0
    for segment in _of_folder(path) if path.is_dir() else _of_file(path):
        unreadable = 0 if segment.head else unreadable + 1
        if unreadable > MOST_UNREADABLE:
            raise Unusable(f"{path}: more than {MOST_UNREADABLE} segments in a row are damaged")
        yield segment


def time_of(seconds: object) -> float:
    """Raises ValueError for what is no time."""
    if not isinstance(seconds, float | int) or not -LAST_TIME < seconds < LAST_TIME:
        raise ValueError("a time is out of range")
    return seconds


def _of_folder(path: Path) -> Iterator[Segment]:
    folder = path / FOLDER if (path / FOLDER).is_dir() else path
    stored = stored_in(folder)
    if not stored:
        raise Unusable(f"{path} holds no recording; hamgrd makes one unless [events] replay_mb is 0")
    for one in stored:
        # A running hamgrd renames and drops segments meanwhile.
        named = folder / one.name
        for file in [named] if named.exists() else folder.glob(f"{one.number:08}-*.gz"):
            with suppress(FileNotFoundError):
                if _size(file):
                    yield from _in(file)


def _of_file(path: Path) -> Iterator[Segment]:
    found = _in(path) if _size(path) else iter(())
    first = next(found, None)
    if first is None or first.head is None:
        raise Unusable(
            f"{path} is no recording of hamgr, or its beginning is damaged; `hamgr replay --save FILE` on a node"
            " writes one. The file of `hamgr report` holds none"
        )
    yield first
    yield from found


def _size(path: Path) -> int:
    found = path.stat()
    if not stat.S_ISREG(found.st_mode):
        raise Unusable(f"{path} is neither a file nor a folder")
    if found.st_size > MOST_BYTES:
        raise Unusable(f"{path} has {found.st_size >> 20} MB; a recording has at most {MOST_BYTES >> 20} MB")
    return found.st_size


def _in(path: Path) -> Iterator[Segment]:
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
        start = 0
        while start >= 0:
            end = data.find(BEGINNING, start + 1, start + LONGEST_SEGMENT)
            place = f"{path}, from byte {start}" if start else str(path)
            yield _segment(place, data[start : end if end >= 0 else start + LONGEST_SEGMENT])
            start = end if end >= 0 else data.find(BEGINNING, start + LONGEST_SEGMENT - len(BEGINNING))


def _segment(place: str, packed: bytes) -> Segment:
    segment = Segment(place)
    try:
        for found in _lines(packed, segment):
            _take(segment, *parts(found))
    except (ValueError, TypeError, KeyError, RecursionError, zlib.error) as error:
        segment.damage = "its bytes can't be unpacked" if isinstance(error, zlib.error) else str(error)
    return segment


def _take(segment: Segment, kind: bytes, content: bytes) -> None:
    if segment.head is None and kind == HEAD:
        segment.head = _head(segment.place, content)
    elif segment.head is not None and kind == ROWS and not segment.steps:
        segment.rows.append(content)
    elif segment.rows and kind == STEPS:
        segment.steps.append(content)
    else:
        raise ValueError("a line is out of place")


def _head(place: str, content: bytes) -> Head:
    found = json.loads(content)
    if found["format"] != FORMAT:
        raise Unusable(f"{place} has format {found['format']!r:.20}; this hamgr reads format {FORMAT}")
    head = Head(*(found[name] for name in Head._fields))
    texts, numbers = (head.version, head.core, head.cluster, head.node), (head.life, head.step)
    if {*map(type, texts)} != {str} or {*map(type, numbers)} != {int} or max(map(len, texts)) > 255:
        raise ValueError("its head is malformed")
    time_of(head.at)
    return head


def _lines(packed: bytes, segment: Segment) -> Iterator[bytes]:
    rest, size = b"", 0
    for unpacked in _unpacked(packed, segment):
        *whole, rest = (rest + unpacked).split(b"\n")
        size += len(unpacked)
        if size > LONGEST_SEGMENT or max(map(len, (*whole, rest))) > LONGEST_LINE:
            if segment.head is None:
                raise ValueError("it has no head")
            raise Unusable(f"{segment.place} unpacks to more than hamgrd ever writes")
        yield from whole


def _unpacked(packed: bytes, segment: Segment) -> Iterator[bytes]:
    unpacker = zlib.decompressobj(GZIP)
    for start in range(0, len(packed), _CHUNK):
        chunk, before = packed[start : start + _CHUNK], unpacker.copy()
        try:
            yield unpacker.decompress(chunk)
        except zlib.error:
            # zlib drops what it had unpacked before the damage, and those are the last moments.
            for byte in chunk:
                yield before.decompress(bytes([byte]))
            raise
        if unpacker.eof:
            if start + len(chunk) - len(unpacker.unused_data) < len(packed):
                raise ValueError("what follows it is no segment")
            segment.is_closed = True
            return
