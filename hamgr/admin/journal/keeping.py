"""Brings events to the disk and back. What the disk does not take waits in memory, and is found there too."""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TypeVar

from hamgr.admin.disk_thread import DiskThread
from hamgr.admin.journal.rows import Row, Stream, page_size, shown
from hamgr.admin.journal.store import BATCH, Damaged, Store
from hamgr.core.effects import Kind
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

T = TypeVar("T")

MOST_WAITING = 4000
"""Events that wait for the disk. Then the oldest go."""

PAUSE = 0.05
"""Seconds between two writes."""

SYNC = 2.0
"""Seconds from a write to its sync. A sync at once would compete with the votes of a takeover."""

_LAST_WORDS = {Kind.NODE_SUSPECTED.value, Kind.QUORUM_LOST.value, Kind.SELF_FENCE.value}
"""They are synced at once: the node that tells them may be cut off, and about to lose its power."""

TRIM = 3600.0
"""Seconds between two looks for old events, while no new ones come."""

READ_PATIENCE = 3.0
"""Seconds for which a search waits for the disk."""


class Keeping:
    """problem: why the disk takes nothing. files: counts the damaged files that were replaced."""

    def __init__(self, store: Store, node: str) -> None:
        self.problem = ""
        self.files = 0
        self._store, self._node = store, node
        self._disk = DiskThread("hamgr-journal")
        self._waiting: dict[tuple[Stream, int], Row] = {}
        self._wake = asyncio.Event()
        self._sync_at = float("inf")

    def start(self) -> None:
        self._disk.start()

    def keep(self, rows: Iterable[Row]) -> None:
        self._waiting.update((row.key, row) for row in rows)
        for key in list(itertools.islice(self._waiting, max(0, len(self._waiting) - MOST_WAITING))):
            del self._waiting[key]
        self._wake.set()

    async def ask(self, job: Callable[[Store], T]) -> T:
        """Raises OSError."""
        if self._disk.is_swamped:
            raise TimeoutError
        try:
            return await self._disk.do(lambda: job(self._store))
        except Damaged as error:
            log.warning("%s: %s. It is begun anew, and the other nodes fill it", self._store.path, error.strerror)
            await self._disk.do(self._store.discard)
            self.files += 1
            raise

    async def run(self) -> None:
        while True:
            self._wake.clear()
            try:
                await self._write()
            except OSError as error:
                problem = f"{self._store.path}: {error.strerror or 'it hangs'}; {self._node} keeps new events in memory"
                if not self.problem:
                    log.warning("%s", problem)
                self.problem = problem
                await asyncio.sleep(SYNC)
                continue
            self.problem = ""
            await asyncio.sleep(PAUSE)
            with suppress(TimeoutError):
                async with asyncio.timeout(min(TRIM, self._sync_at - time.monotonic())):
                    await self._wake.wait()

    async def close(self, patience: float, last: Callable[[Store], object]) -> None:
        """Call it after `run` was cancelled."""
        with suppress(OSError):
            async with asyncio.timeout(patience):
                await self.ask(last)
                await self._write()
                await self.ask(Store.close)
        self._disk.end()

    async def search(self, wanted: pb.EventsRequest) -> pb.EventRecord:
        """A row that is being written just now may be counted twice in `earlier`."""
        waiting = list(self._waiting.values())
        rows: list[Row] = []
        try:
            async with asyncio.timeout(READ_PATIENCE):
                rows, count = await self.ask(lambda store: store.search(wanted))
            record = pb.EventRecord(earlier=count - len(rows), problem=self.problem)
        except OSError as error:
            why = error.strerror or "it hangs"
            record = pb.EventRecord(problem=f"{self._node} can't read {self._store.path}: {why}. Ask another node")
        found = {row.key: row for row in rows}
        for start in range(0, len(waiting), BATCH):
            found |= {row.key: row for row in waiting[start : start + BATCH] if row.matches(wanted)}
            await asyncio.sleep(0)
        newest = sorted(found.values(), key=lambda row: (row.time, row.number))[-page_size(wanted) :]
        record.earlier += len(found) - len(newest)
        for start in range(0, len(newest), BATCH):
            record.events.extend(shown(newest[start : start + BATCH]))
            await asyncio.sleep(0)
        return record

    async def written(self, rows: list[Row]) -> None:
        """Raises OSError."""
        await self.ask(lambda store: store.keep(rows))
        urgent = any(row.kind in _LAST_WORDS and row.stream.reporter == self._node for row in rows)
        self._sync_at = min(self._sync_at, time.monotonic() + (0 if urgent else SYNC))
        self._wake.set()

    async def _write(self) -> None:
        while rows := list(itertools.islice(self._waiting.values(), BATCH)):
            await self.written(rows)
            for row in rows:
                self._waiting.pop(row.key, None)
        while await self.ask(Store.trim):
            pass
        if time.monotonic() >= self._sync_at:
            self._sync_at = float("inf")
            await self.ask(Store.sync)
