"""Many clients cost hamgrd no more than a few."""

from __future__ import annotations

import asyncio
from pathlib import Path

from hamgr.admin.events import KEPT
from hamgr.admin.failures import CallFailed
from hamgr.admin.port.feed import Feed
from hamgr.admin.port.pacing import DIFFERENT_READS, Allowance, SharedReads
from hamgr.admin.port.upstream import Upstream
from hamgr.v1 import admin_pb2 as pb


async def test_clients_share_a_read_but_never_one_that_began_before_they_asked() -> None:
    reads: asyncio.Queue[asyncio.Future[list[bytes]]] = asyncio.Queue()

    async def read(_request: bytes) -> list[bytes]:
        reads.put_nowait(answer := asyncio.Future())
        return await answer

    shared = SharedReads(read)
    early = asyncio.create_task(shared.read(b""))
    first = await reads.get()
    impatient, *late = [asyncio.create_task(shared.read(b"")) for _ in range(100)]
    await asyncio.sleep(0)
    impatient.cancel()
    first.set_result([b"old"])
    (await reads.get()).set_result([b"new"])
    assert await asyncio.gather(early, *late) == [[b"old"]] + [[b"new"]] * 99
    assert reads.empty()


async def test_different_reads_do_not_pile_up() -> None:
    shared = SharedReads(lambda _request: asyncio.Future())
    tasks = [asyncio.create_task(shared.read(bytes([number]))) for number in range(DIFFERENT_READS + 1)]
    (refused,), _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    assert isinstance(refused.exception(), CallFailed)


def test_an_allowance_returns_with_the_next_period() -> None:
    assert list(map(Allowance(2, 10).take, (1, 2, 3, 10, 11))) == [True, True, False, False, True]


async def test_a_slow_watcher_is_told_what_it_lost(tmp_path: Path) -> None:
    feed, got = Feed(Upstream(tmp_path / "unused")), asyncio.Queue()
    place = feed.place(5)
    for number in range(1, KEPT + 4):
        feed.add(pb.Event(number=number).SerializeToString())
    watcher = asyncio.create_task(feed.follow(place, got.put))
    note, *events = [pb.Event.FromString(await got.get()) for _ in range(KEPT + 1)]
    watcher.cancel()
    assert note.facts["dropped"] == "3"
    assert [event.number for event in events] == list(range(4, KEPT + 4))
