"""Real recorders with real files, joined by links that a test can cut."""

from __future__ import annotations

import asyncio
import os
import subprocess
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path

import pytest

from hamgr.admin import parcels, roles
from hamgr.admin.audit import entries, saving, sharing, wording
from hamgr.admin.audit.files import AuditFiles
from hamgr.admin.audit.recorder import DENIALS, Recorder
from hamgr.admin.audit.search import from_disk
from hamgr.admin.failures import CallFailed
from hamgr.admin.roles import Caller
from hamgr.config import toml
from hamgr.config.model import Role
from hamgr.core.messages import Packet, Parcel
from hamgr.links.convert import body_out
from hamgr.v1 import admin_pb2 as pb

EXAMPLE = Path(__file__).parents[4] / "docs/example.toml"
CONFIG = toml.parse(EXAMPLE.read_bytes().replace(b'username = "hamgr"', b'passwd = "hunter2"'), EXAMPLE)
ANN, EVE = Caller("ann", Role.ADMIN, "10.0.0.50"), Caller("eve", Role.VIEWER, "10.0.0.66")


class Side:
    def __init__(self, name: str, directory: Path, running: dict[str, Side]) -> None:
        directory.mkdir(exist_ok=True)
        self.name, self.directory, self.running, self.life = name, directory, running, time.monotonic_ns()
        self.file = AuditFiles(directory).path
        self.is_cut, self.slowness, self.sent = False, 0.0, 0
        self.parcels = parcels.Parcels(self, lambda: {one: side.life for one, side in running.items() if one != name})
        self.recorder = Recorder(replace(CONFIG, state_dir=directory), name, self.life, self.parcels)
        self.recorder.start()
        running[name] = self

    def send(self, to: str, life: int, body: Parcel) -> None:
        self.sent += len(body.data) + parcels.FRAMING
        for _link in () if self.is_cut or to not in self.running else ("lan", "ha"):
            packet = Packet(self.name, self.life, to, life, body)
            asyncio.get_running_loop().call_soon(self.running[to].parcels.takes, packet)

    def byte_time(self, to: str) -> float:
        return self.slowness

    async def stop(self) -> None:
        del self.running[self.name]
        await self.recorder.close()

    async def release(self, group: str, caller: Caller = ANN, refusal: str = "") -> None:
        answer = pb.Answer(done=not refusal, text=refusal)
        await self.recorder.change(caller, "Release", pb.ReleaseRequest(group=group), lambda: asyncio.sleep(0, answer))

    async def entries(self, **filters: object) -> list[pb.AuditEntry]:
        return list((await self.recorder.search(pb.AuditRequest(**filters))).entries)

    async def shows(self, *lines: str) -> None:
        async with asyncio.timeout(30):
            while sorted(f"{one.what}: {one.result}" for one in await self.entries()) != sorted(lines):  # noqa: ASYNC110
                await asyncio.sleep(0.01)

    async def has_on_disk(self, what: str) -> None:
        def is_there() -> bool:
            return any(one and (one.what, one.result) == (what, "done") for one in AuditFiles(self.directory).read())

        await until(is_there)


Start = Callable[[str], Side]


async def until(holds: Callable[[], object]) -> None:
    async with asyncio.timeout(30):
        while not holds():  # noqa: ASYNC110
            await asyncio.sleep(0.01)


@pytest.fixture
async def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Start]:
    for module, name in ((sharing, "LOOK"), (sharing, "REPEAT"), (parcels, "REPEAT"), (saving, "CHORES")):
        monkeypatch.setattr(module, name, 0.02)
    running: dict[str, Side] = {}
    yield lambda name: Side(name, tmp_path / name, running)
    for side in list(running.values()):
        await side.stop()


def test_each_method_that_changes_something_has_its_words() -> None:
    assert set(wording.WORDS) == set(filter(roles.changes, roles.METHODS))
    for method in pb.DESCRIPTOR.services_by_name["Admin"].methods:
        assert wording.what(method.name, getattr(pb, method.input_type.name)(), "a")


def test_the_first_release_takes_a_parcel_for_an_answer_that_nobody_awaits() -> None:
    field, body = body_out(Parcel("audit", b"data", question=7))
    assert (field, body.request) == ("inquiry_told", 0)


async def test_a_caller_who_hangs_up_does_not_lose_the_result(start: Start) -> None:
    a, b, answer = start("a"), start("b"), asyncio.Future()
    call = asyncio.create_task(a.recorder.change(ANN, "Fence", pb.FenceRequest(node="c"), lambda: answer))
    await b.shows("fence c: running")
    call.cancel()
    await asyncio.wait([call])
    answer.set_result(pb.Answer(done=True))
    await b.shows("fence c: done")


@pytest.mark.parametrize(
    "answer",
    [
        "b got the request, but is no longer coordinator: ...",
        "not every member stored it in time; look at `hamgr status`",
        "not every node has confirmed it in time; look at `hamgr status`",
    ],
)
async def test_a_request_that_may_still_take_effect_is_not_called_refused(start: Start, answer: str) -> None:
    a = start("a")
    await a.release("web", refusal=answer)
    await a.shows("release web: unknown")


async def test_both_sides_of_a_cut_and_a_new_node_get_everything(start: Start) -> None:
    a, b = start("a"), start("b")
    a.is_cut = b.is_cut = True
    for number in range(60):
        await (a if number % 3 else b).release(f"g{number}")
    a.is_cut = b.is_cut = False
    for side in (a, b, start("c")):
        await side.shows(*(f"release g{number}: done" for number in range(60)))


async def test_a_torn_file_keeps_its_whole_lines_and_a_peer_fills_the_gaps(start: Start) -> None:
    a, b = start("a"), start("b")
    for group in ("one", "two", "three"):
        await a.release(group)
    await a.has_on_disk("release three")
    await a.stop()
    whole = [line for line in a.file.read_bytes().splitlines(keepends=True) if b'"done"' in line]
    a.file.write_bytes(b"\0\xff\n[]\n" + whole[1] + whole[2][:50])
    b.is_cut = True
    a = start("a")
    await a.release("four")
    await a.has_on_disk("release four")
    await a.shows("release two: done", "release four: done")
    b.is_cut = False
    await a.shows(*(f"release {group}: done" for group in ("one", "two", "three", "four")))


async def test_memory_and_file_keep_only_the_newest(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(entries, "KEPT", 2)
    monkeypatch.setattr(saving, "MOST_LINES", 4)
    a = start("a")
    for number in range(9):
        await a.release(f"g{number}")
        await a.has_on_disk(f"release g{number}")
    await a.shows("release g7: done", "release g8: done")
    assert len(a.file.read_bytes().splitlines()) <= 4


async def test_a_flood_of_denied_calls_is_counted_and_pushes_no_change_out(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(entries, "KEPT", 1)
    a = start("a")
    await a.release("web")
    for number in range(500):
        with pytest.raises(CallFailed):
            await a.release(f"g{number}", EVE)
    change, *denied = await a.entries()
    assert (change.what, len(denied), sum(one.repeats + 1 for one in denied)) == ("release web", DENIALS + 1, 500)


async def test_an_entry_is_one_short_line_without_passwords(start: Start) -> None:
    a = start("a")
    await a.release("web\n\x1b[2J" + "ü" * 9000, refusal="the agent said: hunter2 is wrong")
    (entry,) = await a.entries()
    assert entry.what.isprintable()
    assert entry.ByteSize() < 300
    assert entry.text == "the agent said: *** is wrong"


async def test_each_filter_narrows_the_search(start: Start) -> None:
    a, b = start("a"), start("b")
    await a.release("web")
    await b.shows("release web: done")
    await b.release("webmail", Caller("Bob@b", Role.ADMIN), "no")
    first, second = await b.entries()
    for filters in ({"words": ["web"]}, {"node": "a"}, {"until": first.time}):
        assert await b.entries(**filters) == [first]
    for filters in ({"who": "bob"}, {"results": ["refused"]}, {"since": second.time}, {"last": 1}):
        assert await b.entries(**filters) == [second]


async def test_many_requests_do_not_fill_a_serial_line(start: Start) -> None:
    a, b, began = start("a"), start("b"), time.monotonic()
    a.slowness, b.is_cut = 10 / 9600, True
    for number in range(100):
        await a.release(f"g{number}")
    assert 0 < a.sent < 2 * parcels.BURST + (time.monotonic() - began) * 960 / parcels.SHARE


async def test_the_note_of_a_command_reaches_all_nodes(start: Start, tmp_path: Path) -> None:
    (tmp_path / "a").mkdir()
    files = AuditFiles(tmp_path / "a")
    files.leave_note(pb.AuditEntry(time=time.time(), what="adopt", result="done"))
    assert [one.what for one in from_disk(tmp_path / "a", pb.AuditRequest()).entries] == ["adopt"]
    a = start("a")
    await start("b").shows("adopt: done")
    await until(lambda: not files.notes())
    await a.has_on_disk("adopt")


async def test_a_disk_that_hangs_holds_up_neither_a_request_nor_the_end(start: Start, tmp_path: Path) -> None:
    (tmp_path / "a/audit").mkdir(parents=True)
    os.mkfifo(AuditFiles(tmp_path / "a").path)
    a, b = start("a"), start("b")
    await a.release("web")
    await b.shows("release web: done")
    await a.stop()
    os.close(os.open(a.file, os.O_RDWR))


async def test_entries_wait_in_memory_while_the_disk_is_full(
    start: Start, tmp_path: Path, request: pytest.FixtureRequest, caplog: pytest.LogCaptureFixture
) -> None:
    disk = tmp_path / "a"
    disk.mkdir()
    if await asyncio.to_thread(subprocess.call, ["mount", "-t", "tmpfs", "-o", "size=5m", "tmpfs", disk]):
        pytest.skip("no file system can be mounted here")
    request.addfinalizer(lambda: subprocess.check_call(["umount", "--lazy", disk]))
    (disk / "filler").write_bytes(bytes(5 << 20))
    a, b = start("a"), start("b")
    await a.release("web")
    await b.shows("release web: done")
    await until(lambda: "in memory for now" in caplog.text)
    assert (await a.recorder.search(pb.AuditRequest())).problem
    (disk / "filler").unlink()
    await a.has_on_disk("release web")
