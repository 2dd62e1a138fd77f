"""A node says what is to be mended on it, the others hear of it, and nothing is decided by that."""

from __future__ import annotations

import asyncio
import os
import subprocess
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hamgr.client.words import is_well
from hamgr.config.toml import load
from hamgr.core.effects import Kind
from hamgr.core.messages import FenceNews, Packet
from hamgr.core.status import ArbiterStatus, NodeStatus, Status
from hamgr.health import readiness
from hamgr.health.readiness import Readiness
from hamgr.links.codec import Codec
from hamgr.links.keyfile import write_key_file
from hamgr.links.keys import load_keys
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.state.store import StateStore
from hamgr.state.writer import Writer

CONFIG = """
[cluster]
name = "t"
key_file = "{dir}/key"
state_dir = "{dir}/state"
[link.one]
kind = "udp"
[node.a]
address = {{ one = "127.0.0.1" }}
[node.b]
address = {{ one = "127.0.0.2" }}
[group.web]
[[group.web.resource]]
kind = "lsb"
script = "{dir}/script"
"""
WITH_ARBITER = CONFIG + '[arbiter]\naddress = "127.0.0.9"\nidentity = "{dir}/identity"\n'


class Side:
    """Node a or b, as far as its readiness sees it. posted: what its core was told."""

    def __init__(self, name: str, directory: Path, writer: Writer, text: str = CONFIG) -> None:
        path = directory / "hamgr.toml"
        path.write_text(text.format(dir=directory))
        self.name, self.told, self.sent = name, list[tuple[Kind, str]](), list[FenceNews]()
        peers = {other: SimpleNamespace(name=other, heard=True, incarnation=1) for other in "ab" if other != name}
        self.alone: dict[str, str] = {}
        self.node = SimpleNamespace(
            name=name,
            disk=SimpleNamespace(failure=""),
            membership=SimpleNamespace(peers=peers),
            without_reserve=lambda: self.alone,
        )
        codec = Codec("t", name, load_keys(directory / "key").keys, 1, 1)
        config = load(path, RESOURCE_KINDS)
        self.readiness = Readiness(
            config, self.node, tuple, self, writer, codec, lambda *event: self.told.append(event)
        )

    def status(self) -> Status:
        nodes = tuple(NodeStatus(name, "self" if name == self.name else "online", 1, False) for name in "ab")
        arbiter = ArbiterStatus(False, False, None, False)
        return Status("t", self.name, 1, "follower", 1, "a", True, 2, 2, 1.0, False, arbiter, nodes, (), ())

    def send(self, to: str, to_incarnation: int, body: Any, number: int = 0) -> None:
        assert (to, to_incarnation) != (self.name, 1)
        self.sent.append(body)

    def hears(self, other: Side) -> None:
        for news in other.sent:
            assert not self.readiness.takes(Packet(other.name, 1, self.name, 1, news))

    def unready(self, node: str) -> tuple[str, ...]:
        return next(one.unready for one in self.readiness.added(self.status()).nodes if one.name == node)


@pytest.fixture
def machine(tmp_path: Path) -> Path:
    write_key_file(tmp_path / "key")
    (tmp_path / "script").write_text("#!/bin/sh\n")
    (tmp_path / "script").chmod(0o755)
    return tmp_path


@asynccontextmanager
async def sides(machine: Path, state: Path, text: str = CONFIG) -> AsyncIterator[tuple[Side, Side]]:
    """The state directory is the one of node a."""
    store = StateStore(state, "t", "a")
    writer = Writer(store, asyncio.get_running_loop().call_soon_threadsafe)
    try:
        yield Side("a", machine, writer, text), Side("b", machine, writer, text)
    finally:
        writer.close()
        store.close()


async def test_what_is_wrong_stands_on_both_nodes_until_it_is_mended(machine: Path) -> None:
    async with sides(machine, machine / "state") as (a, b):
        await a.readiness.examine()
        assert (a.told, a.sent) == ([], [])
        (machine / "script").unlink()
        await a.readiness.examine()
        await a.readiness.examine()
        b.hears(a)
        assert [kind for kind, _ in a.told] == [Kind.NOT_READY]
        assert a.unready("a")[0].startswith(b.unready("a")[0].removesuffix("..."))
        assert "group.web.resource.lsb.script" in b.unready("a")[0]
        assert b.unready("b") == ()
        (machine / "script").write_text("#!/bin/sh\n")
        (machine / "script").chmod(0o755)
        await a.readiness.examine()
        b.hears(a)
        assert a.told[1:] == [(Kind.READY, "repaired on a: group.web.resource.lsb.script; a is ready to take over")]
        assert (a.unready("a"), b.unready("a")) == ((), ())


@pytest.mark.parametrize("is_new", [False, True])
async def test_a_start_finds_missing_files_and_examines_a_new_machine(machine: Path, is_new: bool) -> None:
    (machine / "script").unlink()
    async with sides(machine, machine / "state", WITH_ARBITER) as (a, b):
        a.node.election = SimpleNamespace(initialised=not is_new)
        await a.readiness.first_look()
        b.hears(a)
        assert "arbiter.identity" in str(b.unready("a"))
        assert ("lsb.script" in str(b.unready("a"))) == is_new


async def test_a_file_that_hangs_holds_up_no_examination(machine: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    mount_is_back = threading.Event()
    monkeypatch.setattr("hamgr.health.readiness.GLANCE", 0.1)
    monkeypatch.setattr("hamgr.health.readiness.missing_files", lambda *_: mount_is_back.wait() and {})
    async with sides(machine, machine / "state", WITH_ARBITER) as (a, _b):
        a.node.election = SimpleNamespace(initialised=False)
        try:
            await a.readiness.first_look()
        finally:
            mount_is_back.set()
        assert "arbiter.identity" in str(a.unready("a"))


async def test_one_of_two_nodes_tells_the_other_that_it_lacks_the_arbiter(machine: Path) -> None:
    async with sides(machine, machine / "state", WITH_ARBITER) as (a, b):
        for connected, told in ((False, False), (False, True), (True, False)):
            a.node.arbitration = SimpleNamespace(connected=connected)
            a.readiness.report()
            b.hears(a)
            assert ("does not reach the arbiter" in str(b.unready("a"))) == told


async def test_a_follower_knows_from_the_coordinator_what_has_no_reserve(machine: Path) -> None:
    async with sides(machine, machine / "state") as (a, b):
        a.alone = {"web": "b is on standby"}
        (machine / "script").unlink()
        await a.readiness.examine()
        b.hears(a)
        assert b.readiness.added(b.status()).without_reserve == a.alone


@dataclass(frozen=True)
class Disk:
    """fault: what is written there is a fault that the kernel finds on the disk (Documentation/ABI, sysfs-fs-ext4)."""

    path: Path
    fault: Path


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[Disk]:
    """An ext4 of its own, which the kernel makes read-only when it finds a fault in it."""
    if os.geteuid() != 0:
        pytest.skip("a file system of its own needs root")
    image, directory = tmp_path / "image", tmp_path / "disk"
    directory.mkdir()
    subprocess.run(["truncate", "--size=8M", image], check=True)
    subprocess.run(["mkfs.ext4", "-q", image], check=True)
    made = subprocess.run(["mount", "-o", "loop,errors=remount-ro", image, directory], check=False)
    if made.returncode != 0:
        pytest.skip("no loop device here")
    device = subprocess.run(["findmnt", "-no", "SOURCE", directory], check=True, capture_output=True, text=True).stdout
    yield Disk(directory, Path("/sys/fs/ext4") / Path(device.strip()).name / "trigger_fs_error")
    subprocess.run(["umount", "--lazy", directory], check=True)


async def test_a_state_disk_that_went_read_only_is_told_and_the_core_goes_on(machine: Path, disk: Disk) -> None:
    async with sides(machine, disk.path / "state") as (a, _b):
        await a.readiness.try_disk()
        assert a.told == []
        disk.fault.write_text("a test")
        await a.readiness.try_disk()
        assert [kind for kind, _ in a.told] == [Kind.NOT_READY]
        assert "can't be written" in a.unready("a")[0]


async def test_a_disk_that_hangs_holds_up_nothing(machine: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(readiness, "DISK_PATIENCE", 0.05)
    async with sides(machine, machine / "state") as (a, _b):
        hung: Any = SimpleNamespace(write=lambda _record, _done: None)
        monkeypatch.setattr(a.readiness, "_writer", hung)
        await a.readiness.try_disk()
        assert "a write has been hanging" in a.unready("a")[0]


async def test_all_is_not_well_while_a_vote_is_missing(machine: Path) -> None:
    async with sides(machine, machine / "state") as (a, _):
        well = a.status()
    assert is_well(well)
    assert not is_well(replace(well, role="learning"))
    assert not is_well(replace(well, arbiter=ArbiterStatus(True, True, 0.1, voter=False)))


@pytest.mark.parametrize("turns", range(8))
async def test_it_can_be_closed_at_any_moment_of_its_first_look(machine: Path, turns: int) -> None:
    async with sides(machine, machine / "state") as (a, _):
        a.node.election = SimpleNamespace(initialised=True)
        before = set(threading.enumerate())
        a.readiness.start()
        for _ in range(turns):
            await asyncio.sleep(0)
            for reader in set(threading.enumerate()) - before:
                reader.join(10)
        closing = asyncio.create_task(a.readiness.close())
        await asyncio.wait([closing], timeout=10)
        assert closing.done()
