"""When a proof runs, who is told of its faults, and what a restart keeps."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from hamgr.admin.events import LoggedEvent
from hamgr.alerts.message import Message
from hamgr.config.model import DrillConfig
from hamgr.core.effects import Announce, Kind
from hamgr.drill.calendar import Calendar
from hamgr.drill.links import Silence
from hamgr.drill.results import Entry, Fault, Outcome, Voice, judged, skipped
from hamgr.drill.shelf import Shelf

WELL = Outcome("web", "all is well")


def faulty(*keys: str, voice: Voice = Voice.ALERT) -> Outcome:
    return Outcome("web", "", tuple(Fault(key, f"{key} differs", "Copy it", voice) for key in keys))


def story(*outcomes: Outcome, at_once: bool = False) -> list[str]:
    """The kinds of the events after each outcome."""
    entry: Entry | None = None
    told = []
    for outcome in outcomes:
        entry, events = judged("reserve", "b", entry, outcome, 0.0, at_once=at_once)
        told.append(" ".join(kind.value for kind, _ in events))
    return told


def test_a_fault_is_confirmed_told_once_and_told_again_when_it_is_mended() -> None:
    fault = faulty("x")
    assert story(fault, WELL, fault, fault, fault, WELL, WELL) == ["", "", "", "drill-failed", "", "drill-ok", ""]


def test_a_second_fault_is_news_and_what_was_not_looked_at_is_not_mended() -> None:
    outcomes = (faulty("x"), faulty("x", "y", "z"), skipped("web", "a is off"), faulty("x"))
    assert story(*outcomes, at_once=True) == ["drill-failed", "drill-failed", "", "drill-ok"]


def test_files_that_differ_from_the_beginning_wake_nobody_but_a_later_difference_does() -> None:
    old, new = faulty("x", voice=Voice.DOUBT), faulty("x", "y", voice=Voice.DOUBT)
    assert story(skipped("web", "a is older"), old, old, new, new) == ["", "warning", "", "", "drill-failed"]
    assert story(old, WELL) == ["warning", ""]


def test_what_another_part_has_told_is_not_told_again() -> None:
    assert story(faulty("x", voice=Voice.SILENT), WELL, at_once=True) == ["", ""]


def test_the_cure_reaches_the_alert_however_long_the_fault_is() -> None:
    outcome = Outcome("web", "", (Fault("x", "long " * 500, "Do this. " * 20 + "That is the cure"),))
    _, ((kind, text),) = judged("reserve", "b", None, outcome, 0.0, at_once=True)
    event = LoggedEvent(1, 0.0, 0.0, "b", Announce(kind, text))
    assert Message("office", "ops", "b", (event,)).text.endswith("That is the cure")


@pytest.mark.parametrize(
    ("looks", "longest"),
    [
        ([(0.1, 0.05), (0.2, 0.15), (0.3, 0.25)], 0.1),
        ([(0.1, 0.05), (0.2, 0.05), (0.3, 0.05), (0.4, 0.38), (0.5, 0.48)], 0.33),
        ([(0.1, -9.0), (0.2, -9.0), (0.3, -9.0)], 0.3),
        ([(0.1, 0.1), (5.0, 0.1), (5.1, 5.0001)], 0.2),
    ],
    ids=["steady", "lossy", "cut", "this daemon paused"],
)
def test_the_longest_silence_is_that_between_two_arrivals(looks: list[tuple[float, float]], longest: float) -> None:
    silence = Silence(most=0.2, looked=0.0)
    for now, heard in looks:
        silence.look(now, heard)
    assert silence.longest == pytest.approx(longest, abs=0.001)


class Bench:
    """A proof, and the cluster round it."""

    subjects = ("web",)

    def __init__(self, directory: Path) -> None:
        self.shelf = Shelf(directory, "results")
        self.outcome, self.unwell, self.runs, self.looks = faulty("x"), "", 0, asyncio.Queue[None]()
        self.told: asyncio.Queue[Kind] = asyncio.Queue()

    async def prove(self, *, asked: bool) -> list[Outcome]:
        self.runs += 1
        return [self.outcome]

    async def hindrance(self) -> str:
        self.looks.put_nowait(None)
        return self.unwell

    @asynccontextmanager
    async def daemon(self, config: DrillConfig, digest: str = "") -> AsyncIterator[Calendar]:
        def tell(_proof: str, _subject: str, kind: Kind, _text: str) -> None:
            self.told.put_nowait(kind)

        calendar = Calendar(config, "b", {"reserve": self}, self.hindrance, self.shelf, tell, digest)
        task = asyncio.create_task(calendar.run())
        try:
            async with asyncio.timeout(30):
                await calendar.loaded.wait()
                yield calendar
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)


async def run_now(calendar: Calendar) -> None:
    calendar.ask("reserve")
    while True:
        await asyncio.sleep(0.001)
        if all(row.result != "running" for row in calendar.rows()):
            return


async def test_the_calendar_waits_until_all_is_well_and_says_why(tmp_path: Path) -> None:
    bench = Bench(tmp_path)
    bench.unwell = "a is dead"
    async with bench.daemon(DrillConfig(interval=0.01, start_delay=0)) as calendar:
        for _ in range(3):
            await bench.looks.get()
        assert [(row.result, row.text) for row in calendar.rows()] == [("pending", "put off: a is dead")]
        assert bench.runs == 0
        bench.unwell = ""
        assert await bench.told.get() is Kind.DRILL_FAILED
        bench.outcome = WELL
        assert await bench.told.get() is Kind.DRILL_OK


async def test_a_restart_keeps_results_due_times_and_what_was_told(tmp_path: Path) -> None:
    bench = Bench(tmp_path)
    async with bench.daemon(DrillConfig()) as calendar:
        assert next(calendar.rows()).due == pytest.approx(time.time() + 300, abs=20)
        await run_now(calendar)
        (before,) = calendar.rows()
    async with bench.daemon(DrillConfig()) as calendar:
        (after,) = calendar.rows()
        assert (after.result, after.time, after.due) == ("failed", before.time, pytest.approx(before.due, abs=1))
        await run_now(calendar)
    assert (bench.runs, bench.told.qsize()) == (2, 1)


@pytest.mark.parametrize(("jump", "left"), [(1e9, 3600), (-1e9, 300)])
async def test_a_jump_of_the_clock_neither_stops_nor_hurries_it(tmp_path: Path, jump: float, left: float) -> None:
    bench = Bench(tmp_path)
    async with bench.daemon(DrillConfig()) as calendar:
        await run_now(calendar)
    stored = json.loads(bench.shelf.path.read_text())
    stored["proofs"]["reserve"]["due"] += jump
    bench.shelf.path.write_text(json.dumps(stored))
    async with bench.daemon(DrillConfig()) as calendar:
        assert next(calendar.rows()).due == pytest.approx(time.time() + left, abs=20)


@pytest.mark.parametrize("text", ["", "[]", '{"format": 2}', '{"format": 1, "proofs": {"reserve": {"due": null}}}'])
async def test_a_damaged_file_is_replaced(tmp_path: Path, text: str) -> None:
    bench = Bench(tmp_path)
    bench.shelf.path.parent.mkdir()
    bench.shelf.path.write_text(text)
    async with bench.daemon(DrillConfig(interval=0)) as calendar:
        assert [row.text for row in calendar.rows()] == ["only on request"]
        await run_now(calendar)
    assert "x differs" in bench.shelf.path.read_text()


async def test_results_stand_on_a_disk_that_takes_nothing(tmp_path: Path) -> None:
    (tmp_path / "drills").touch()
    async with Bench(tmp_path).daemon(DrillConfig()) as calendar:
        await run_now(calendar)
        assert [row.result for row in calendar.rows()] == ["failed"]


@pytest.mark.parametrize(("digest", "kind"), [("old", Kind.DRILL_FAILED), ("new", Kind.WARNING)])
async def test_a_difference_that_a_push_brings_to_light_wakes_nobody(tmp_path: Path, digest: str, kind: Kind) -> None:
    bench, often = Bench(tmp_path), DrillConfig(interval=0.01, start_delay=0.0)
    bench.outcome = WELL
    async with bench.daemon(DrillConfig(interval=0), "old") as calendar:
        await run_now(calendar)
    bench.outcome = faulty("x", voice=Voice.DOUBT)
    async with bench.daemon(often, digest):
        assert await bench.told.get() is kind
