"""Which groups hamgr started here since the boot: written down before each start, and again when a stop has ended.

A group that is not among them can't need a fence here, whatever its scripts say. Where a record is missing that should
be there, since the state directory was wiped, nobody is fenced for a group that can't be stopped; nor is it started
anywhere else.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Iterable
from pathlib import Path

from hamgr.resources.resource import ResourceError, Surroundings
from hamgr.resources.start_marks import BEGUN, ENDED, StartMark
from hamgr.state.store import StateStore

NOTED = "starts_noted"
"""The number of the last daemon that wrote its starts down, in the store. One of an older version did not."""

ADOPTED = "adopted"
"""hamgr manages the group here, but did not start it."""


class StartRecord:
    """Of one group."""

    def __init__(self, state_dir: Path, group: str) -> None:
        # No resource has an empty name.
        self._mark = StartMark(Surroundings(group=group, state_dir=state_dir), "")
        self._turn = threading.Lock()
        self._newest = 0
        self._found = False

    async def reserve(self) -> None:
        await asyncio.to_thread(self._mark.reserve)

    async def begins(self) -> None:
        """To be on record before anything is started. Raises ResourceError."""
        self._newest += 1
        await asyncio.to_thread(self._write, BEGUN, self._newest)

    async def ended(self) -> None:
        """A stop came to its end. That it can't be written is no failure: then it counts as started."""
        self._newest += 1
        number = self._newest
        await self._mark.write_if_it_can(lambda: self._write(ENDED, number))

    async def found_running(self) -> None:
        """Outside maintenance. A hook that the group gets later can't have been started by another manager."""
        if not self._newest and not self._found:
            self._found = True
            await self._mark.write_if_it_can(self._adopt)

    def _adopt(self) -> None:
        if not self._mark.read():
            self._write(ADOPTED, 0)

    async def is_blank(self) -> bool:
        """Whether hamgr has surely not started, stopped or adopted the group here since the boot."""
        with contextlib.suppress(ResourceError):
            return not self._newest and not await asyncio.to_thread(self._mark.read)
        return False

    def _write(self, text: str, number: int) -> None:
        """A disk that hung may come to an older word later than to a newer one."""
        with self._turn:
            if number == self._newest:
                self._mark.write(text)

    def begun(self) -> bool:
        """Whether hamgr may have started it here since the boot, without a stop after that."""
        try:
            return self._mark.read() == BEGUN
        except ResourceError:
            return True

    def doubt(self) -> None:
        """Somebody may have started it who wrote nothing down."""
        with contextlib.suppress(ResourceError):
            self._mark.write(BEGUN)


def started_groups(store: StateStore, groups: Iterable[str]) -> frozenset[str]:
    """To be asked once by each daemon, when it has its number (`StateStore.next_incarnation`). Raises StoreError."""
    records = {group: StartRecord(store.path, group) for group in groups}
    starts, noted = int(store.recall("starts")), int(store.recall(NOTED) or 0)
    store.note(NOTED, str(starts))
    if starts != noted + 1:
        for record in records.values():
            record.doubt()
        return frozenset(records)
    return frozenset(group for group, record in records.items() if record.begun())
