"""Brings the audit record to the disk and back, in a thread of its own: nothing else waits for it."""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from hamgr.admin.audit.entries import KEPT, KEPT_DENIED, Entries
from hamgr.admin.audit.files import AuditFiles
from hamgr.admin.disk_thread import DiskThread
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

MOST_LINES = 2 * (KEPT + KEPT_DENIED)
"""A file with more lines is written anew, without the entries that were replaced or dropped."""

BATCH = 50
"""Entries that are handled in one go, in well under a millisecond."""

PAUSE = 0.05
"""Seconds between two writes."""

CHORES = 2.0
"""Seconds between two syncs. A sync at once would compete with the writes that the request itself needs."""


class Saving:
    """noted: takes an entry that a command has left on the disk."""

    def __init__(self, files: AuditFiles, entries: Entries, noted: Callable[[pb.AuditEntry], None]) -> None:
        self.problem = ""
        self._files, self._entries, self._noted = files, entries, noted
        self._unsaved: dict[int, bytes] = {}
        self._lines = 0
        self._loaded = self._stale = self._unsynced = False
        self._wake = asyncio.Event()
        self._disk = DiskThread("hamgr-audit")

    def start(self) -> None:
        self._disk.start()

    def save(self, entry: pb.AuditEntry) -> None:
        if len(self._unsaved) < KEPT:
            self._unsaved[entry.id] = entry.SerializeToString()
        else:
            self._stale = True
        self._wake.set()

    async def run(self, loaded: asyncio.Event) -> None:
        await self._attempt()
        loaded.set()
        due = 0.0
        while True:
            self._wake.clear()
            await self._attempt()
            if time.monotonic() >= due:
                await self._chores()
                due = time.monotonic() + CHORES
            await asyncio.sleep(CHORES if self.problem else PAUSE)
            with suppress(TimeoutError):
                async with asyncio.timeout(CHORES):
                    await self._wake.wait()

    async def take_notes(self) -> None:
        """A note stays until the record has it on disk. Raises OSError."""
        if self._disk.is_swamped:
            raise TimeoutError
        for entry in await self._disk.do(self._read_notes):
            self._noted(entry)
            await asyncio.sleep(0.002)  # each is sent, and a burst would push heartbeats out of a link's queue

    async def close(self, patience: float) -> None:
        """Call it after `run` was cancelled."""
        with suppress(TimeoutError):
            async with asyncio.timeout(patience):
                await self._attempt()
        self._disk.end()

    async def _chores(self) -> None:
        with suppress(OSError):  # a disk that fails shows at the next write
            notes = await self._disk.do(self._files.notes)
            if notes:
                await self.take_notes()
                await self._attempt()
            if self._unsynced:
                self._unsynced = False
                await self._disk.do(self._files.sync)
            for note in () if self.problem else notes:
                await self._disk.do(note.unlink)

    def _read_notes(self) -> list[pb.AuditEntry]:
        return [entry for note in self._files.notes() for entry in self._files.read(note) if entry is not None]

    async def _attempt(self) -> None:
        try:
            if not self._loaded:
                await self._load()
            await self._write()
        except OSError as error:
            self._stale = True  # an append may have left half a line
            problem = f"{self._files.path}: {error.strerror}; this node keeps new audit entries in memory for now"
            if not self.problem:
                log.warning("%s", problem)
            self.problem = problem
        else:
            self.problem = ""

    async def _load(self) -> None:
        lines, damaged = self._files.read(), 0
        while batch := await self._disk.do(lambda: list(itertools.islice(lines, BATCH))):
            self._lines += len(batch)
            for entry in batch:
                if entry is None:
                    damaged += 1
                else:
                    self._entries.keep(entry)
        if damaged:
            log.warning("%s: skipped damaged lines: %d. The other nodes fill the gaps", self._files.path, damaged)
            self._stale = True
        self._loaded = True

    async def _write(self) -> None:
        new, self._unsaved = self._unsaved, {}
        if self._stale or self._lines + len(new) > MOST_LINES:
            packed = self._entries.packed()
            self._stale, self._lines = False, len(packed)
            await self._disk.do(lambda: self._files.rewrite(_with_pauses(packed)))
        elif new:
            self._unsynced = True
            self._lines += len(new)
            await self._disk.do(lambda: self._files.append(_with_pauses(new.values())))
        else:
            await self._disk.do(lambda: None)  # `close` must wait for a write that is under way


def _with_pauses(packed: Iterable[bytes]) -> Iterator[pb.AuditEntry]:
    """The thread shares the interpreter with the heartbeats."""
    for count, data in enumerate(packed, 1):
        yield pb.AuditEntry.FromString(data)
        if count % BATCH == 0:
            time.sleep(0.001)
