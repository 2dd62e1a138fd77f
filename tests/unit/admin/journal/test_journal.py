"""Real journals with real files, joined by links that a test can cut."""

from __future__ import annotations

import asyncio
import os
import sqlite3
import threading
import time
from collections.abc import AsyncIterator, Callable
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from hamgr.admin import parcels
from hamgr.admin.events import EventLog
from hamgr.admin.journal import intake, journal, keeping, sharing, store
from hamgr.admin.journal.rows import PAGE, Row, Stream, row_of
from hamgr.client.journal import Pages
from hamgr.config import toml
from hamgr.config.model import EventsConfig
from hamgr.core.effects import Announce, Kind
from hamgr.core.messages import Packet, Parcel
from hamgr.links.quality import Clocks
from hamgr.links.wall_clocks import WallClocks
from hamgr.v1 import admin_pb2 as pb

EXAMPLE = Path(__file__).parents[4] / "docs/example.toml"
CONFIG = toml.parse(EXAMPLE.read_bytes().replace(b'username = "hamgr"', b'passwd = "hunter2"'), EXAMPLE)


class Side:
    def __init__(self, name: str, directory: Path, running: dict[str, Side]) -> None:
        directory.mkdir(exist_ok=True)
        self.name, self.directory, self.running = name, directory, running
        self.life = int.from_bytes(os.urandom(8)) | 1 << 63
        self.is_cut, self.slowness, self.sizes = False, 0.0, [0]
        self.log, self.clocks = EventLog(name), WallClocks(name)
        self.parcels = parcels.Parcels(self, lambda: {one: side.life for one, side in running.items() if one != name})
        config = replace(CONFIG, state_dir=directory)
        self.journal = journal.Journal(config, name, self.life, self.log, self.parcels, self.clocks)
        self.journal.start()
        now_us = time.monotonic_ns() // 1000
        for other in running.values():
            self.clocks.measure(other.name, other.life, Clocks(now_us - 500, now_us - 1000), now_us)
            other.clocks.measure(name, self.life, Clocks(now_us - 500, now_us - 1000), now_us)
        running[name] = self

    def send(self, to: str, life: int, body: Parcel) -> None:
        self.sizes.append(len(body.data))
        for _link in () if self.is_cut or to not in self.running else ("lan", "ha"):
            packet = Packet(self.name, self.life, to, life, body)
            asyncio.get_running_loop().call_soon(self.running[to].parcels.takes, packet)

    def byte_time(self, to: str) -> float:
        return self.slowness

    async def stop(self) -> None:
        del self.running[self.name]
        await self.journal.close()

    def tell(self, *groups: str, ahead: float = 0, text: str = "it failed") -> None:
        for group in groups:
            said = Announce(Kind.GROUP_FAILED, text, self.name, group, facts={"said": text})
            self.log.append(said, time.time() + ahead, time.monotonic())

    async def record(self) -> pb.EventRecord:
        return await self.journal.search(pb.EventsRequest(kinds=["group-failed"]))

    async def shows(self, *groups: str) -> list[pb.Event]:
        async with asyncio.timeout(60):
            while sorted(one.group for one in (await self.record()).events) != sorted(groups):  # noqa: ASYNC110
                await asyncio.sleep(0.02)
        return list((await self.record()).events)

    async def has_on_disk(self, count: int, kind: str = "group-failed") -> list[pb.Event]:
        async with asyncio.timeout(60):
            while True:
                found = store.from_disk(self.directory, pb.EventsRequest(kinds=[kind]))
                if len(found.events) + found.earlier == count:
                    return list(found.events)
                await asyncio.sleep(0.02)


Start = Callable[[str], Side]


@pytest.fixture
async def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Start]:
    for module, waits in ((sharing, "LOOK REPEAT"), (parcels, "REPEAT"), (keeping, "GATHER RETRY")):
        for name in waits.split():
            monkeypatch.setattr(module, name, 0.02)
    monkeypatch.setattr(journal, "LAST_WRITE", 30)
    running: dict[str, Side] = {}
    yield lambda name: Side(name, tmp_path / name, running)
    for side in list(running.values()):
        await side.stop()


def names(count: int) -> list[str]:
    return [f"g{number}" for number in range(count)]


def rows(times: list[float], size: int = 10) -> list[Row]:
    events = (pb.Event(number=n, reporter="a", kind="late", time=at, text="x" * size) for n, at in enumerate(times, 1))
    return [row_of(event, 1, event.time) for event in events]


async def test_an_event_reaches_the_others_unasked(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sharing, "LOOK", 1000)
    a, b = start("a"), start("b")
    a.tell("web")
    await b.has_on_disk(1)


async def test_a_new_node_gets_the_events_of_a_lost_one_also_those_that_were_lost_on_the_way(start: Start) -> None:
    a, b = start("a"), start("b")
    for number, group in enumerate(names(40)):
        a.is_cut = number % 3 == 0
        a.tell(group)
        await asyncio.sleep(0.001)
    a.is_cut = False
    await b.shows(*names(40))
    await a.stop()
    await start("c").shows(*names(40))
    assert max(b.sizes) <= parcels.ROOM


async def test_events_outlive_a_restart_which_is_told(start: Start) -> None:
    a = start("a")
    a.tell("web")
    await a.stop()
    a = start("a")
    await a.shows("web")
    (back,) = await a.has_on_disk(1, "came-back")
    assert back.facts == {"booted": "no", "orderly": "yes"}


async def test_a_wrong_wall_clock_is_corrected_by_the_heartbeats(start: Start) -> None:
    a, b = start("a"), start("b")
    a.tell("first")
    a.tell("second", ahead=-7200)
    first, second = await b.shows("first", "second")
    assert abs(second.time - first.time) < 60
    assert "clock_ahead" not in first.facts
    assert float(second.facts["clock_ahead"]) == pytest.approx(-7200, abs=1)


def test_the_quickest_heartbeat_tells_the_offset_until_a_clock_jumps() -> None:
    clocks = WallClocks("a")
    clocks.measure("b", 1, Clocks(stamp_us=1_001_000, echo_us=6_000_000), 6_002_000)
    clocks.measure("b", 1, Clocks(stamp_us=2_001_000, echo_us=7_000_000), 7_300_000)
    assert clocks.offset("b", 1).seconds == pytest.approx(5)
    clocks.measure("b", 1, Clocks(stamp_us=3_002_000, echo_us=60_000_000), 60_004_000)
    assert clocks.offset("b", 1).seconds == pytest.approx(57)


async def test_a_slow_link_carries_short_events_and_the_network_the_rest(start: Start) -> None:
    a, b = start("a"), start("b")
    a.slowness = b.slowness = 1e-6
    a.tell("long", text="x" * 5000)
    a.tell(*names(5))
    await b.shows(*names(5))
    assert max(a.sizes) <= a.parcels.room("b")
    a.slowness = b.slowness = 0.0
    await b.shows("long", *names(5))
    assert max(a.sizes) <= parcels.ROOM


async def test_a_node_that_never_answers_is_named(start: Start) -> None:
    a, b = start("a"), start("b")
    b.is_cut = True
    async with asyncio.timeout(30):
        while "the events of b may be missing" not in (await a.record()).problem:  # noqa: ASYNC110
            await asyncio.sleep(0.02)


async def test_no_secret_is_kept(start: Start) -> None:
    a = start("a")
    a.tell("web", text="no login with hunter2")
    (event,) = await a.has_on_disk(1)
    assert (event.text, event.facts["said"]) == ("no login with ***", "no login with ***")


async def test_one_decision_on_many_groups_is_kept_whole_but_a_flood_is_counted(start: Start) -> None:
    a = start("a")
    a.tell(*names(1500), *["flaps"] * 100)
    await a.has_on_disk(1500 + intake.SAME_BURST)
    await a.stop()
    (note,) = await a.has_on_disk(1, "events-dropped")
    assert "70 events (70 group-failed)" in note.text


def test_a_flood_of_groups_leaves_room_for_the_events_of_nodes() -> None:
    gate = intake.Floodgate()
    flood = [Announce(Kind.GROUP_STARTED, "", "a", group) for group in names(intake.GROUPS_BURST + 5)]
    assert sum(gate.admits(said, 0) for said in flood) == intake.GROUPS_BURST
    assert gate.admits(Announce(Kind.NODE_DEAD, "", "b"), 0)
    assert gate.admits(flood[-1], intake.GROUPS_EVERY)


async def test_a_disk_without_room_costs_a_note_and_no_event(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store, "RESERVE", 1 << 60)
    a = start("a")
    a.tell("web")
    await a.shows("web")
    assert "MB are free" in (await a.record()).problem
    assert list(a.directory.iterdir()) == []
    monkeypatch.setattr(store, "RESERVE", 0)
    await a.has_on_disk(1)


async def test_a_disk_that_hangs_holds_up_neither_the_others_nor_a_search(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    awake = threading.Event()
    monkeypatch.setattr(store, "require_room", lambda directory, _: directory.name == "a" and awake.wait(60))
    monkeypatch.setattr(keeping, "READ_PATIENCE", 0.05)
    a, b = start("a"), start("b")
    try:
        a.tell("web")
        await b.has_on_disk(1)
        await a.shows("web")
        assert "it hangs" in (await a.record()).problem
    finally:
        awake.set()


async def test_a_damaged_file_is_filled_again_by_the_others(start: Start) -> None:
    a, b = start("a"), start("b")
    a.tell("web")
    await b.has_on_disk(1)
    await a.stop()
    (a.directory / "events/events.db").write_bytes(os.urandom(20_000))
    with pytest.raises(OSError, match="not a database"):
        store.from_disk(a.directory, pb.EventsRequest())
    await start("a").shows("web")


@pytest.mark.parametrize(("whole", "flipped"), [(b"TABLE events", b"T\xc1BLE events"), (b"by_time", b"by_t\xe9me")])
def test_a_flipped_bit_in_the_schema_is_damage_too(tmp_path: Path, whole: bytes, flipped: bytes) -> None:
    one = store.Store(tmp_path, EventsConfig())
    one.keep(rows([time.time()]))
    one.path.write_bytes(one.path.read_bytes().replace(whole, flipped, 1))
    with pytest.raises(store.Damaged):
        one.trim()


def test_the_file_of_a_newer_hamgr_is_left_alone(tmp_path: Path) -> None:
    one = store.Store(tmp_path, EventsConfig())
    one.keep(rows([time.time()]))
    with closing(sqlite3.connect(one.path)) as db:
        db.execute("pragma user_version = 2")
    with pytest.raises(OSError, match="found format 2") as caught:
        one.trim()
    assert not isinstance(caught.value, store.Damaged)


def test_old_events_go(tmp_path: Path) -> None:
    one = store.Store(tmp_path, EventsConfig(keep_days=7))
    one.keep(rows([time.time() - days * store.DAY for days in (8, 6)]))
    one.trim()
    assert [row.number for row in one.search(pb.EventsRequest())[0]] == [2]


def test_the_files_stay_within_their_size_also_when_it_is_lowered(tmp_path: Path) -> None:
    many = rows([time.time() - 9000 + second for second in range(8000)], size=800)
    for keep_mb, some in ((3, many[:6000]), (1, many[6000:])):
        one = store.Store(tmp_path, EventsConfig(keep_mb=keep_mb))
        for at in range(0, len(some), store.BATCH):
            one.keep(some[at : at + store.BATCH])
        assert keep_mb << 18 < sum(file.stat().st_size for file in one.path.parent.iterdir()) <= keep_mb << 20
        assert one.search(pb.EventsRequest(last=1))[0] == some[-1:]
        assert one.age_kept() < 9000


@pytest.mark.parametrize(
    ("low", "high", "gap"), [(0, 9, (7, 9)), (0, 7, (3, 5)), (0, 3, (0, 1)), (1, 3, None), (4, 7, (4, 5)), (7, 7, None)]
)
def test_the_newest_gap_is_found(tmp_path: Path, low: int, high: int, gap: tuple[int, int] | None) -> None:
    one = store.Store(tmp_path, EventsConfig())
    one.keep([row for row in rows([time.time()] * 9) if row.number in (2, 3, 6, 7)])
    assert one.newest_gap(Stream("a", 1), low, high) == gap


@pytest.mark.parametrize("last", [0, PAGE + 10])
def test_pages_give_each_event_once_although_times_are_equal(tmp_path: Path, last: int) -> None:
    now, count = time.time(), PAGE + 100
    one = store.Store(tmp_path, EventsConfig())
    one.keep(rows([now + number // 7 for number in range(count)]))
    pages = Pages(pb.EventsRequest(last=last))
    while (request := pages.next_request()) is not None:
        pages.take(store.from_disk(tmp_path, request))
    earlier = count - (last or count)
    assert [event.number for event in pages.journal().events] == list(range(earlier + 1, count + 1))
    assert pages.journal().earlier == earlier
