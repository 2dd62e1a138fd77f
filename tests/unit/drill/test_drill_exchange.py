"""What the drills of two nodes say to each other, over links that repeat and lose parcels."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from pathlib import Path

import pytest

from hamgr.admin import parcels
from hamgr.core.messages import Packet, Parcel
from hamgr.drill.exchange import Exchange, Unanswered
from hamgr.drill.handovers import unproven
from hamgr.drill.ledger import Journey, Ledger, SharedLedger
from hamgr.drill.shelf import Shelf
from hamgr.v1 import admin_pb2 as pb

JOURNEY = Journey("web", "a", "b", 1.0, 2**63 + 1)


class Side:
    def __init__(self, name: str, directory: Path, heard: dict[str, Side], *, has_drills: bool = True) -> None:
        self.name, self.heard, self.sent = name, heard, 0
        self.parcels = parcels.Parcels(self, lambda: {one: 1 for one in heard if one != name})
        self.exchange = Exchange(name, self.parcels)
        self.ledger = SharedLedger(Shelf(directory / name, "handovers"), self.exchange)
        if has_drills:
            self.exchange.start()
        heard[name] = self

    def send(self, to: str, life: int, body: Parcel) -> None:
        assert len(body.data) <= parcels.ROOM
        self.sent += 1
        for _link in ("lan", "ha") if self.sent % 7 else ():
            asyncio.get_running_loop().call_soon(self.heard[to].parcels.takes, Packet(self.name, 1, to, life, body))

    def byte_time(self, to: str) -> float:
        return 0.0


@pytest.fixture(autouse=True)
def quick_repeats(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(parcels, "REPEAT", 0.05)


async def sides(directory: Path, names: str) -> list[Side]:
    heard: dict[str, Side] = {}
    found = [Side(name, directory, heard) for name in names]
    await asyncio.gather(*(side.ledger.load() for side in found))
    return found


async def test_a_long_answer_comes_whole_and_its_work_is_done_once(tmp_path: Path) -> None:
    a, b = await sides(tmp_path, "ab")
    answer, calls = os.urandom(9000), []

    async def work(peer: str, words: Sequence[str]) -> bytes:
        calls.append((peer, words))
        return answer

    b.exchange.serve("files", work)
    assert await a.exchange.call("b", "files", ["web"], patience=30) == answer
    assert calls == [("a", ["web"])]
    with pytest.raises(Unanswered, match="b does not know this question"):
        await a.exchange.call("b", "of a later version", patience=30)


async def test_a_node_without_drills_is_named_and_stops_a_hand_over(tmp_path: Path) -> None:
    (a,) = await sides(tmp_path, "a")
    Side("b", tmp_path, a.heard, has_drills=False)
    assert "b does not answer: it may run an older hamgr" in await a.ledger.write(Ledger(journey=JOURNEY))


async def test_an_open_journey_is_on_every_disk_and_a_node_that_missed_its_end_learns_it(tmp_path: Path) -> None:
    a, _ = await sides(tmp_path, "ab")
    assert await a.ledger.write(Ledger(journey=JOURNEY, windows={"web": ["2026-12-27"]})) == ""
    (b,) = await sides(tmp_path, "b")
    assert b.ledger.now == a.ledger.now
    await b.ledger.write(Ledger())
    a, b = await sides(tmp_path, "ab")
    await b.ledger.catch_up()
    assert (a.ledger.now.journey, b.ledger.now.journey) == (JOURNEY, None)
    await a.ledger.catch_up()
    assert a.ledger.now.journey is None


@pytest.mark.parametrize(
    ("proof", "node", "subject", "result", "clears"),
    [
        ("reserve", "b", "mail", "failed", True),
        ("reserve", "c", "web", "skipped", True),
        ("reserve", "b", "web", "skipped", False),
        ("reserve", "c", "web", "failed", False),
        ("fence", "c", "bmc-a", "failed", False),
    ],
)
def test_a_hand_over_needs_the_proofs_that_concern_it(
    proof: str, node: str, subject: str, result: str, clears: bool
) -> None:
    report = pb.DrillReport(results=[pb.DrillResult(proof=proof, node=node, subject=subject, result=result)])
    assert (unproven(report, ["web"], ["a", "b"]) == "") is clears
