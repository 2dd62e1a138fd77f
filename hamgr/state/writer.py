"""The daemon's way to write to its state directory without waiting."""

from __future__ import annotations

import queue
import threading
from collections.abc import Callable

from hamgr.core.effects import (
    Record,
)
from hamgr.state.store import StateStore, StoreError


class Writer:
    """Writes records in a thread of its own, in order, so that a slow disk never holds the heartbeats up."""

    def __init__(self, store: StateStore, call: Callable[[Callable[[], None]], object]) -> None:
        """call: runs a function in the caller's loop (`loop.call_soon_threadsafe`)."""
        self._store = store
        self._call = call
        self._queue: queue.SimpleQueue[tuple[Record, Callable[[str], None]] | None] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="hamgr-writer", daemon=True)
        self._thread.start()

    def write(self, record: Record, done: Callable[[str], None]) -> None:
        """Write, then call `done("")`, or `done(reason)` if it could not be written."""
        self._queue.put((record, done))

    def _run(self) -> None:
        while (item := self._queue.get()) is not None:
            record, done = item
            reason = ""
            try:
                self._store.write(record)
            except StoreError as error:
                reason = str(error)
            self._call(lambda done=done, reason=reason: done(reason))  # type: ignore[misc]

    def close(self) -> None:
        """Write what is queued, then end the thread."""
        self._queue.put(None)
        self._thread.join()
