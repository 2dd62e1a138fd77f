"""The recorder of hamgrd, with a real node and a real directory."""

from __future__ import annotations

import asyncio
import functools
import math
import threading
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from hamgr.admin.gaps import Gaps
from hamgr.cli.main import main
from hamgr.core.cluster import ClusterSpec, GroupSpec, GroupState, NodeSpec
from hamgr.core.durable import Durable
from hamgr.core.events import OperatorAsked, ResourceReported, Tick, Verb
from hamgr.core.node import Node
from hamgr.core.requests.routing import Requests
from hamgr.replay import keeper, recorder, shelf
from hamgr.replay.player import Verdict, play
from hamgr.replay.reading import segments
from hamgr.replay.recorder import Recorder

SPEC = ClusterSpec("pair", (NodeSpec("a"), NodeSpec("b")), (GroupSpec("web"),), two_node=True)
ENDED = "this node records nothing for `hamgr replay` until hamgrd restarts"


@asynccontextmanager
async def running(state_dir: Path, megabytes: int = 1, life: int = 1) -> AsyncIterator[Recorder]:
    newborn = functools.partial(Node, SPEC, "a", life << 32, Durable(), time.monotonic())
    made = Recorder(newborn(), newborn, state_dir, megabytes, lambda: Gaps(lambda: math.inf))
    made.start()
    try:
        yield made
    finally:
        await made.close()


async def tick_until(made: Recorder, done: Callable[[], object]) -> None:
    async with asyncio.timeout(30):
        while not done():
            assert made.step(time.monotonic(), Tick()), "the node goes on"
            await asyncio.sleep(0.001)


def verdicts(state_dir: Path) -> list[Verdict]:
    return [played.verdict for segment in segments(state_dir) if segment.steps for played in play(segment)]


async def test_a_running_daemon_has_its_segments_on_the_disk(tmp_path: Path, monkeypatch, caplog) -> None:
    monkeypatch.setattr(recorder, "LONGEST_SEGMENT", 2000)
    async with running(tmp_path) as made:
        await tick_until(made, lambda: len(list(tmp_path.glob("replay/*"))) > 2)
        assert set(verdicts(tmp_path)) == {Verdict.SAME}
    assert caplog.text == ""


async def test_the_step_that_raised_is_recorded_and_raises_again_after_a_restart(tmp_path: Path, capsys) -> None:
    async with running(tmp_path) as made:
        made.step(time.monotonic(), Tick())
        with pytest.raises(KeyError):
            made.step(time.monotonic(), ResourceReported("nowhere", GroupState.STARTED))
    async with running(tmp_path, life=2) as made:
        made.step(time.monotonic(), Tick())
    assert main(["replay", str(tmp_path)]) == 0
    out = capsys.readouterr().out
    assert out.index("-> the core raises KeyError: 'nowhere'") < out.index("own_groups.py") < out.index("number 2")
    assert out.endswith("The core raised the recorded exception again, in 1 step.\n")


async def test_a_request_that_was_taken_back_is_replayed(tmp_path: Path, monkeypatch, capsys) -> None:
    asked = Requests.asked
    monkeypatch.setattr(Requests, "asked", lambda self, *given: asked(self, *given) if self._fault else 1 / 0)
    async with running(tmp_path) as made:
        made.step(time.monotonic(), OperatorAsked(1, Verb.STANDBY, "a"))
        made.step(time.monotonic(), Tick())
    assert main(["replay", str(tmp_path)]) == 0
    assert "leads to ZeroDivisionError" in capsys.readouterr().out


async def test_with_no_megabytes_nothing_is_recorded(tmp_path: Path) -> None:
    async with running(tmp_path, 0) as made:
        assert made.step(time.monotonic(), Tick())
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("fault", ["MB are free", "Not a directory", "too slow", "no thread", "steps wait"])
async def test_a_fault_ends_the_recording_with_one_note(tmp_path: Path, monkeypatch, caplog, fault: str) -> None:
    def no_thread(*_: object) -> None:
        raise RuntimeError("no thread")

    mended = threading.Event()
    monkeypatch.setattr(recorder, "IDLE_WRITE", 0.01)
    if fault == "MB are free":
        monkeypatch.setattr(shelf, "RESERVE", 1 << 60)
    elif fault == "Not a directory":
        (tmp_path / "replay").touch()
    elif fault == "too slow":
        monkeypatch.setattr(keeper, "MOST_WAITING", 1000)
        monkeypatch.setattr(shelf.Shelf, "write", lambda *_: mended.wait(60))
    elif fault == "no thread":
        monkeypatch.setattr(keeper.Keeper, "__init__", no_thread)
    else:
        monkeypatch.setattr(recorder, "MOST_STEPS", 0)
    try:
        async with running(tmp_path) as made:
            await tick_until(made, lambda: ENDED in caplog.text)
            assert made.step(time.monotonic(), Tick())
    finally:
        mended.set()
    (note,) = caplog.messages
    assert fault in note
    assert not list(tmp_path.glob("replay/*"))


async def test_a_disk_that_hangs_does_not_keep_the_daemon_from_ending(tmp_path: Path, monkeypatch) -> None:
    mended, written = threading.Event(), []
    monkeypatch.setattr(recorder, "PATIENCE", 0.01)
    monkeypatch.setattr(shelf.Shelf, "write", lambda *_: written.append(mended.wait(60)))
    async with running(tmp_path) as made:
        made.step(time.monotonic(), Tick())
    assert not written
    mended.set()
