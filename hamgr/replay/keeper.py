"""Takes the pieces of a tape to the shelf, in a thread of its own: the loop of hamgrd never waits for that disk."""

from __future__ import annotations

import queue
import threading
import time
from pathlib import Path

from hamgr.replay.shelf import Shelf
from hamgr.replay.tape import Piece, Worth

MOST_WAITING = 4 << 20
"""Bytes that may wait for a slow disk."""

SYNC_AFTER = 0.5
"""Seconds from a decision to its sync, which must not stand before the vote's own. Idle steps are left to the kernel:
it writes them twice a minute, and so spares a flash disk."""


class Keeper:
    """problem: why nothing is kept any more; "" while all is well. Raises RuntimeError if no thread can be made."""

    def __init__(self, state_dir: Path, room: int) -> None:
        self.problem = ""
        self._state_dir, self._room = state_dir, room
        self._queue: queue.SimpleQueue[list[Piece] | None] = queue.SimpleQueue()
        self._given = self._written = 0
        # Not an executor's thread: on a disk that hangs, that would keep hamgrd from ending.
        self._thread = threading.Thread(target=self._run, name="hamgr-replay", daemon=True)
        self._thread.start()

    def keep(self, pieces: list[Piece]) -> None:
        if self._given - self._written > MOST_WAITING:
            self.problem = self.problem or f"{self._state_dir}: the disk is too slow, or hangs"
        if pieces and not self.problem:
            self._given += _size(pieces)
            self._queue.put(pieces)

    def end(self, patience: float) -> None:
        """The thread writes what it was given, and ends. patience: seconds to wait for that."""
        self._queue.put(None)
        self._thread.join(patience)

    def _run(self) -> None:
        try:
            shelf = Shelf(self._state_dir, self._room)
            self._fill(shelf)
            shelf.end_segment()
        except OSError as error:
            self.problem = f"{error.filename or self._state_dir}: {error.strerror}"

    def _fill(self, shelf: Shelf) -> None:
        sync_at: float | None = None
        while True:
            try:
                pieces = self._queue.get(timeout=None if sync_at is None else max(0.0, sync_at - time.monotonic()))
            except queue.Empty:
                shelf.sync()
                sync_at = None
                continue
            if pieces is None:
                return
            shelf.write(pieces)
            self._written += _size(pieces)
            if sync_at is None and any(piece.worth > Worth.IDLE for piece in pieces):
                sync_at = time.monotonic() + SYNC_AFTER


def _size(pieces: list[Piece]) -> int:
    return sum(len(piece.lines) for piece in pieces)
