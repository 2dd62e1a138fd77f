"""One node's part of the journal: it numbers this node's events, keeps them, and shares them."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from contextlib import suppress
from typing import Any

from hamgr.admin.events import EventLog, LoggedEvent
from hamgr.admin.journal.intake import GROUPS_BURST, Floodgate, fitted
from hamgr.admin.journal.keeping import Keeping
from hamgr.admin.journal.rows import CLOCK_TOLD, Row, row_of
from hamgr.admin.journal.sharing import Sharing
from hamgr.admin.journal.store import Store
from hamgr.admin.parcels import PAUSE, Parcels
from hamgr.admin.redaction import Redaction
from hamgr.config.model import Config
from hamgr.links.wall_clocks import WallClocks
from hamgr.machine.words import CAME_BACK, CLOCK_SET, EVENTS_DROPPED, lasting
from hamgr.resources.start_marks import machine_life
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

LOOK = 1.0
"""Seconds between two looks at the wall clock."""

REVIEW = 60.0
"""Seconds between two notes of dropped events."""

AT_ONCE = 10
"""Events that are handled in one go, in well under a millisecond."""

LAST_WRITE = 0.25
"""Seconds for which the end of hamgrd waits for the disk."""

_LIFE, _ENDED = "machine", "ended "
"""A note on the disk with the life of the machine, and the word before that after an orderly end of hamgrd."""


class Journal:
    def __init__(
        self, config: Config, node: str, life: int, events: EventLog, parcels: Parcels, clocks: WallClocks
    ) -> None:
        self._node, self._life, self._number = node, life, 0
        self._inbox: deque[LoggedEvent] = deque(maxlen=GROUPS_BURST)
        self._arrived = asyncio.Event()
        events.hand_to(self._receive)
        self._gate = Floodgate()
        self._redaction = Redaction()
        self._redaction.learn(config)
        self._keeping = Keeping(Store(config.state_dir, config.events), node)
        self._sharing = Sharing(node, self._keeping, parcels, clocks)
        self._untold: list[Row] = []
        self._tasks: list[asyncio.Task[Any]] = []

    def start(self) -> None:
        self._keeping.start()
        works = (self._follow(), self._keeping.run(), self._sharing.run(), self._look_back(), self._review())
        self._tasks = [asyncio.create_task(work) for work in works]
        for task in self._tasks:
            task.add_done_callback(_tell_fault)

    async def close(self) -> None:
        if not self._tasks:
            return
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._note_dropped()
        while self._inbox:
            self._take()
        if self._untold:
            self._sharing.tell(self._untold[-AT_ONCE:])
        await self._keeping.close(LAST_WRITE, lambda store: store.swap_note(_LIFE, _ENDED + machine_life()))

    async def search(self, wanted: pb.EventsRequest) -> pb.EventRecord:
        record = await self._keeping.search(wanted)
        if silent := ", ".join(self._sharing.silent()):
            missing = f"the events of {silent} may be missing: an older hamgr runs there, or its disk fails"
            record.problem = "; ".join(filter(None, (record.problem, missing)))
        return record

    def _receive(self, event: LoggedEvent) -> None:
        self._inbox.append(event)
        self._arrived.set()

    async def _follow(self) -> None:
        while True:
            while self._inbox or self._untold:
                if len(self._untold) < AT_ONCE:
                    self._take()
                if self._untold:
                    del self._untold[: self._sharing.tell(self._untold)]
                # A burst would push heartbeats out of a link's queue.
                await asyncio.sleep(PAUSE if self._untold else 0)
            self._arrived.clear()
            await self._arrived.wait()

    def _take(self) -> None:
        for _ in range(min(AT_ONCE, len(self._inbox))):
            logged = self._inbox.popleft()
            if self._gate.admits(logged.announce, logged.monotonic):
                self._add(fitted(logged.announce, self._redaction), logged.time, logged.monotonic)

    def _add(self, event: pb.Event, wall: float, monotonic: float) -> None:
        self._number += 1
        event.number, event.reporter, event.time, event.monotonic = self._number, self._node, wall, monotonic
        row = row_of(event, self._life, wall)
        self._keeping.keep([row])
        self._untold.append(row)
        self._arrived.set()

    def _note(self, kind: str, text: str, **facts: str) -> None:
        """An event that only the journal has."""
        self._add(pb.Event(kind=kind, node=self._node, text=text, facts=facts), time.time(), time.monotonic())

    async def _look_back(self) -> None:
        """Whether the machine has booted since the last hamgrd tells a crash of hamgrd from one of the machine."""
        with suppress(OSError):
            now = await self._keeping.ask(lambda store: machine_life())
            if before := await self._keeping.ask(lambda store: store.swap_note(_LIFE, now)):
                booted, orderly = before.removeprefix(_ENDED) != now, before.startswith(_ENDED)
                end = "ended in order" if orderly else "was cut short"
                text = (
                    f"hamgrd runs again on {self._node}: the last one {end},"
                    f" and the machine has {'' if booted else 'not '}booted since"
                )
                self._note(CAME_BACK, text, booted="yes" if booted else "no", orderly="yes" if orderly else "no")

    async def _review(self) -> None:
        boot, due = time.time() - time.monotonic(), time.monotonic() + REVIEW
        while True:
            await asyncio.sleep(LOOK)
            before, boot = boot, time.time() - time.monotonic()
            if abs(step := boot - before) >= CLOCK_TOLD:
                text = f"the clock of {self._node} jumped {'forward' if step > 0 else 'back'} by {lasting(abs(step))}"
                self._note(CLOCK_SET, text, seconds=f"{step:.3f}")
            if time.monotonic() >= due:
                due = time.monotonic() + REVIEW
                self._note_dropped()

    def _note_dropped(self) -> None:
        if dropped := self._gate.review(time.monotonic()):
            self._note(EVENTS_DROPPED, f"{self._node} left out {dropped} in the last minute: they came too often")


def _tell_fault(task: asyncio.Task[Any]) -> None:
    if not task.cancelled() and task.exception() is not None:
        log.error("a part of the journal has ended; please report this fault", exc_info=task.exception())
