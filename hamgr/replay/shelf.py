"""The segments in a state directory, within their bound. Everything here waits for the disk, and may raise OSError."""

from __future__ import annotations

import errno
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from hamgr.machine.files import create_file, private_directory
from hamgr.replay.packing import Packer
from hamgr.replay.tape import Piece, Worth

FOLDER = "replay"

RESERVE = 16 << 20
"""Bytes of the disk that stay free for votes. The recording gives up well before the audit record does."""

BLOCK = 4096
"""A file takes whole blocks. So a daemon that restarts all night can't fill the disk with tiny ones."""

_NAME = re.compile(rf"([0-9]{{8,18}})-({'|'.join(worth.name.lower() for worth in Worth)})\.gz")


@dataclass(slots=True)
class Stored:
    """number: it grows with each segment, also over restarts. size: in bytes."""

    number: int
    worth: Worth
    size: int = 0

    @property
    def name(self) -> str:
        return f"{self.number:08}-{self.worth.name.lower()}.gz"


def stored_in(folder: Path) -> list[Stored]:
    """The oldest first, without their sizes."""
    names = filter(None, map(_NAME.fullmatch, os.listdir(folder)))
    return sorted((Stored(int(name[1]), Worth[name[2].upper()]) for name in names), key=lambda one: one.number)


class Shelf:
    """room: bytes for all segments together."""

    def __init__(self, state_dir: Path, room: int) -> None:
        self._folder, self._room = state_dir / FOLDER, room
        self._packer: Packer | None = None
        """Of the segment that is being written."""
        private_directory(self._folder)
        self._stored = stored_in(self._folder)
        for one in self._stored:
            one.size = (self._folder / one.name).stat().st_size
        if self._stored:
            self._value(Worth.INCIDENT)  # a life that ended without a word may look idle
        self._used = sum(_in_blocks(one.size) for one in self._stored)

    def write(self, pieces: Iterable[Piece]) -> None:
        lines: list[bytes] = []
        for piece in pieces:
            if piece.begins:
                self._append(lines)
                self._begin()
            self._value(piece.worth)
            lines.append(piece.lines)
        self._append(lines)

    def sync(self) -> None:
        if self._packer is not None:
            with self._newest(0) as file:
                os.fdatasync(file.fileno())

    def end_segment(self) -> None:
        if self._packer is not None:
            self._put(self._packer.end())
            self.sync()
            self._packer = None

    def _newest(self, needed: int) -> BinaryIO:
        """Open for one write only, and only after the disk has answered. Each program that hamgrd starts closes the
        files that it inherits, and on a network disk that hangs, hamgrd's loop would wait for that."""
        self._check_disk(needed)
        return (self._folder / self._stored[-1].name).open("ab")

    def _begin(self) -> None:
        self.end_segment()
        self._check_disk(BLOCK)
        new = Stored(self._stored[-1].number + 1 if self._stored else 1, Worth.IDLE)
        create_file(self._folder / new.name, b"")
        self._stored.append(new)
        self._packer = Packer()

    def _value(self, worth: Worth) -> None:
        """The name of the newest segment says what it is worth, so that nobody must read it to choose."""
        newest = self._stored[-1]
        if worth > newest.worth:
            old, newest.worth = newest.name, worth
            os.rename(self._folder / old, self._folder / newest.name)

    def _append(self, lines: list[bytes]) -> None:
        if lines:
            assert self._packer is not None, "a segment begins with its head"
            self._put(self._packer.pack(b"".join(lines)))
            lines.clear()

    def _put(self, data: bytes) -> None:
        newest = self._stored[-1]
        if more := _in_blocks(newest.size + len(data)) - _in_blocks(newest.size):
            self._used += more
            while self._used > self._room:
                self._drop()
        with self._newest(more) as file:
            file.write(data)
        newest.size += len(data)

    def _drop(self) -> None:
        *older, newest = self._stored
        if not older:
            raise OSError(errno.EFBIG, "one segment of this cluster needs more than [events] replay_mb")
        least = max(older, key=lambda one: (newest.number - one.number) / one.worth)
        (self._folder / least.name).unlink(missing_ok=True)
        self._stored.remove(least)
        self._used -= _in_blocks(least.size)

    def _check_disk(self, needed: int) -> None:
        disk = os.statvfs(self._folder)
        if disk.f_blocks and disk.f_bavail * disk.f_frsize - needed < RESERVE:
            raise OSError(errno.ENOSPC, f"less than {RESERVE >> 20} MB are free")


def _in_blocks(size: int) -> int:
    return -(-size // BLOCK) * BLOCK
