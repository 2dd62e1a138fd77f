"""Brings events to the disk and back. What the disk does not take waits in memory, and is found there too."""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import TypeVar

from hamgr.admin.disk_thread import DiskThread
from hamgr.admin.journal.rows import Row, Stream, page_size, shown
from hamgr.admin.journal.store import BATCH, Damaged, Store
from hamgr.core.effects import Kind
from hamgr.machine.waiting import wait_at_most
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

T = TypeVar("T")

MOST_WAITING = 4000
"""Events that wait for the disk. Then the oldest go."""

GATHER = 0.5
"""Seconds for which events wait for a write. Its sync at once would compete with the votes of a takeover."""

RETRY = 2.0
"""Seconds after a write that failed."""

_LAST_WORDS = {Kind.NODE_SUSPECTED.value, Kind.QUORUM_LOST.value, Kind.SELF_FENCE.value}
"""They are written at once: the node that tells them may be cut off, and about to lose its power."""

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
        self._hurry = asyncio.Event()

    def start(self) -> None:
        self._disk.start()

    def keep(self, rows: Sequence[Row]) -> None:
        self._waiting.update((row.key, row) for row in rows)
        for key in list(itertools.islice(self._waiting, max(0, len(self._waiting) - MOST_WAITING))):
            del self._waiting[key]
        last_words = any(row.kind in _LAST_WORDS and row.stream.reporter == self._node for row in rows)
        if last_words or len(self._waiting) >= MOST_WAITING // 2:
            self._hurry.set()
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
            self._hurry.clear()
            try:
                await self._write()
            except OSError as error:
                problem = f"{self._store.path}: {error.strerror or 'it hangs'}; {self._node} keeps new events in memory"
                if not self.problem:
                    log.warning("%s", problem)
                self.problem = problem
                await asyncio.sleep(RETRY)
                continue
            self.problem = ""
            await wait_at_most(self._wake, TRIM)
            await wait_at_most(self._hurry, GATHER)

    async def close(self, patience: float, last: Callable[[Store], object]) -> None:
        """Call it after `run` was cancelled."""
        with suppress(OSError):
            async with asyncio.timeout(patience):
                await self.ask(last)
                await self._write()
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

    async def _write(self) -> None:
        while rows := list(itertools.islice(self._waiting.values(), BATCH)):
            await self.ask(partial(Store.keep, rows=rows))
            for row in rows:
                self._waiting.pop(row.key, None)
        while await self.ask(Store.trim):
            pass
