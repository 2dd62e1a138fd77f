"""Runs this node's harmless proofs when they are due or asked for, and keeps their results.

It waits by the monotonic clock. The wall clock only carries a due time over a restart, and can't put it off for longer
than one interval.
"""

from __future__ import annotations

import asyncio
import logging
import math
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol

from hamgr.config.model import DrillConfig
from hamgr.config.proofs import PENDING, RUNNING
from hamgr.core.effects import Kind
from hamgr.drill.results import Entry, Outcome, entry_from_json, judged, skipped
from hamgr.drill.shelf import Shelf
from hamgr.machine.waiting import wait_at_most
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

AGAIN = 600.0
"""Seconds until the next run after a fault: it confirms the fault, or finds it mended."""

PUT_OFF = 30.0
"""Seconds until the next try while not all is well."""

Tell = Callable[[str, str, Kind, str], None]
"""Takes the proof, its subject, and the event."""


class Proof(Protocol):
    @property
    def subjects(self) -> Sequence[str]:
        """It has one outcome for each. Without any, there is nothing to prove on this node."""
        ...

    async def prove(self, *, asked: bool) -> Sequence[Outcome]:
        """asked: somebody waits for it, and wants nothing from memory."""
        ...


@dataclass(slots=True)
class _Page:
    """due: of the monotonic clock. put_off: why it has not run, though it is due."""

    proof: Proof
    due: float = math.inf
    entries: dict[str, Entry] = field(default_factory=dict)
    asked: asyncio.Event = field(default_factory=asyncio.Event)
    running: bool = False
    put_off: str = ""


class Calendar:
    """hindrance: why not all is well; "" if it is. digest: of the configuration."""

    def __init__(
        self,
        config: DrillConfig,
        node: str,
        proofs: Mapping[str, Proof],
        hindrance: Callable[[], Awaitable[str]],
        shelf: Shelf,
        tell: Tell,
        digest: str,
    ) -> None:
        self._config, self._digest = config, digest
        self._node = node
        self._pages = {name: _Page(proof) for name, proof in proofs.items() if proof.subjects}
        self._hindrance = hindrance
        self._shelf = shelf
        self._tell = tell
        self.loaded = asyncio.Event()

    async def run(self) -> None:
        """Until it is cancelled."""
        stored = await self._shelf.load(lambda found: _from_json(found, self._digest)) or {}
        for name, page in self._pages.items():
            due, entries = stored.get(name, (0.0, {}))
            page.entries = {subject: entries[subject] for subject in page.proof.subjects if subject in entries}
            left = min(due - time.time(), self._config.interval) if len(page.entries) == len(page.proof.subjects) else 0
            self._plan(name, max(self._config.start_delay, left))
        self.loaded.set()
        await asyncio.gather(*map(self._keep, self._pages))

    def ask(self, proof: str) -> None:
        """Run it now. If it runs already, it runs once more: what it has read may be old."""
        if proof in self._pages:
            self._pages[proof].asked.set()

    def rows(self) -> Iterator[pb.DrillResult]:
        for name, page in self._pages.items():
            due = _by_the_wall(page.due)
            for entry in page.entries.values():
                yield from entry.rows(name, due)
            if page.running or page.asked.is_set():
                yield pb.DrillResult(proof=name, node=self._node, result=RUNNING)
            elif page.put_off or not page.entries:
                text = f"put off: {page.put_off}" if page.put_off else "not run yet" if due else "only on request"
                yield pb.DrillResult(proof=name, node=self._node, result=PENDING, text=text, due=due)

    def _plan(self, name: str, seconds: float) -> None:
        planned = self._config.interval and name not in self._config.skip
        self._pages[name].due = time.monotonic() + seconds if planned else math.inf

    async def _keep(self, name: str) -> None:
        page = self._pages[name]
        while True:
            await wait_at_most(page.asked, None if page.due == math.inf else page.due - time.monotonic())
            outcomes, asked = await self._turn(page)
            if page.put_off:
                self._plan(name, min(PUT_OFF, self._config.interval))
            else:
                self._note(name, outcomes, asked=asked)
                await self._save()
            page.running = False

    async def _turn(self, page: _Page) -> tuple[Sequence[Outcome], bool]:
        """The outcomes, and whether they were asked for. They count unless the page says that it was put off."""
        why = "" if page.asked.is_set() else await self._hindrance()
        asked = page.asked.is_set()
        page.asked.clear()
        page.put_off = "" if asked else why
        if page.put_off:
            return (), asked
        page.running = True
        try:
            outcomes = await page.proof.prove(asked=asked)
        except Exception:
            log.exception("this is a fault of hamgr; please report it: a drill ended too early")
            why = f"it met a fault of hamgr: look into the log of {self._node}"
            outcomes = [skipped(subject, why) for subject in page.proof.subjects]
        if not asked:
            page.put_off = await self._hindrance()  # a failover in between explains anything that it found
        return outcomes, asked

    def _note(self, name: str, outcomes: Sequence[Outcome], *, asked: bool) -> None:
        page = self._pages[name]
        for outcome in outcomes:
            subject = outcome.subject
            entry, events = judged(name, self._node, page.entries.get(subject), outcome, time.time(), at_once=asked)
            page.entries[subject] = entry
            for kind, text in events:
                self._tell(name, subject, kind, text)
        faulty = any(outcome.faults for outcome in outcomes)
        self._plan(name, min(AGAIN, self._config.interval) if faulty else self._config.interval)

    async def _save(self) -> None:
        """The results stand also if the disk does not take them."""
        pages = {
            name: {"due": _by_the_wall(page.due), "entries": list(page.entries.values())}
            for name, page in self._pages.items()
        }
        await self._shelf.save({"config": self._digest, "proofs": pages})


def _by_the_wall(due: float) -> float:
    return 0.0 if due == math.inf else time.time() + due - time.monotonic()


def _from_json(found: Mapping[str, Any], digest: str) -> dict[str, tuple[float, dict[str, Entry]]]:
    """Another configuration compares other files and nodes, so its next look counts as the first."""

    def read(stored: Mapping[str, Any]) -> Entry:
        entry = entry_from_json(stored)
        return entry if found["config"] == digest else replace(entry, looked=False)

    return {
        name: (float(page["due"]), {one.outcome.subject: one for one in map(read, page["entries"])})
        for name, page in found["proofs"].items()
    }
