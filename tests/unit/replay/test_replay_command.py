"""`hamgr replay` on recordings of a simulated failover: whole ones, damaged ones, and ones made to do harm."""

from __future__ import annotations

import functools
import gzip
import json
import os
import random
import re
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hamgr.cli.main import main
from hamgr.cli.replay import limits
from hamgr.core.cluster import ClusterSpec, GroupSpec, GroupState, NodeSpec, Timing
from hamgr.core.events import PacketReceived, ResourceReported
from hamgr.core.messages import ConfigPart, ConfigVerdict, Packet
from hamgr.core.peers.membership import Membership
from hamgr.machine.words import local_time
from hamgr.replay.packing import BEGINNING, Packer, line, parts
from hamgr.sim.conditions import CALM
from hamgr.sim.replays import Lives
from hamgr.sim.shape import LINKS
from hamgr.sim.trace import Trace
from hamgr.sim.world import World

SAID = "db: hunter2-of-db is wrong, and so is token=abcdef123"

CONFIG = """
[cluster]
name = "pair"
key_file = "/etc/hamgr/cluster.key"
[link.lan]
kind = "udp"
[node.a]
address = { lan = "10.0.0.1" }
[node.b]
address = { lan = "10.0.0.2" }
[fence.a]
node = "a"
agent = "fence_hamgr_null"
[fence.b]
node = "b"
agent = "fence_hamgr_null"
[group.web]
[[group.web.resource]]
kind = "process"
command = ["/usr/bin/sleep", "hunter2-of-db"]
"""


@functools.cache
def failover() -> bytes:
    """Of b. Its peer dies at 50 s, and the group fails on b at 70 s."""
    timing = Timing(keepalive=1.0, warntime=2.0, deadtime=4.0, initdead=8.0, lease=12.0)
    spec = ClusterSpec("pair", (NodeSpec("a"), NodeSpec("b")), (GroupSpec("web"),), timing, LINKS, arbiter=True)
    lives = Lives()
    world = World(spec, CALM, 1, Trace(recording=lives.record))
    world.start("ab")
    world.engine.run_until(50)
    world.machines["a"].power_off("a test")
    world.engine.run_until(70)
    b = world.machines["b"].process
    b.post(ResourceReported("web", GroupState.FAILED, SAID))
    for body in (ConfigPart(1, 0, 1, b"pushed-text"), ConfigVerdict(1, 1, True, ("found 'pushed-value'",))):
        b.post(PacketReceived("link1", Packet("a", 1, "b", b.incarnation, body)))
    world.engine.run_until(200)
    return next(life.data for life in lives.recorded() if life.name.startswith("b,"))


def unpacked(data: bytes) -> list[bytes]:
    return [zlib.decompressobj(31).decompress(BEGINNING + one) for one in data.split(BEGINNING)[1:]]


def packed(lines: bytes) -> bytes:
    packer = Packer()
    return packer.pack(lines) + packer.end()


def edited(kind: bytes, edit: Callable[[Any], object]) -> bytes:
    """The first segment with right checksums, after a change of its head, its rows, or its steps."""
    found: dict[bytes, Any] = {b"head": {}, b"rows": [], b"steps": []}
    for name, content in map(parts, unpacked(failover())[0].splitlines()):
        value = json.loads(content)
        if name == b"head":
            found[name] = value
        else:
            found[name] += value[1:] if name == b"steps" and found[name] else value
    edit(found[kind])
    return packed(b"".join(line(name, json.dumps(one, separators=(",", ":")).encode()) for name, one in found.items()))


@pytest.fixture
def replay(tmp_path: Path, capsys) -> Callable[..., tuple[int, str, str]]:
    def run(data: bytes, *words: str) -> tuple[int, str, str]:
        (tmp_path / "given").write_bytes(data)
        return main(["replay", str(tmp_path / "given"), *words]), *capsys.readouterr()

    return run


def test_a_failover_is_decided_the_same_again(replay) -> None:
    code, out, _ = replay(failover(), "--all")
    assert code == 0
    assert out.startswith("-- b of cluster pair: hamgrd's start number 1, from its start\n")
    assert out.count("\n-- ") == 0, "the segments join without a gap"
    assert re.search(r"(?s)node-dead: a is dead.*-> fence a, level 1.*-> start web.*\nthe same decisions in \d+", out)


def test_idle_segments_are_left_out_but_no_decision(replay) -> None:
    usual, whole = (json.loads(replay(failover(), "--json", *words)[1]) for words in ([], ["--all"]))
    assert usual["idle_segments"] > whole["idle_segments"] == 0
    assert usual["replayed"] < whole["replayed"]
    assert (usual["steps"], usual["to"]) == (whole["steps"], whole["to"])


def test_a_recording_without_its_beginning_is_replayed_from_a_checkpoint(replay) -> None:
    code, out, _ = replay(BEGINNING + failover().split(BEGINNING, 2)[2])
    assert code == 0
    assert re.match(r"-- b of cluster pair: hamgrd's start number 1, from its step \d\d+\n", out)


def test_a_range_of_time_shows_each_of_its_steps(replay) -> None:
    steps = json.loads(replay(failover(), "--json")[1])["steps"]
    at = next(step["time"] for step in steps if "-> fence a, level 1" in step["decisions"])
    code, out, _ = replay(failover(), "--steps", "--since", local_time(at - 2), "--until", local_time(at + 1))
    assert code == 0
    assert re.search(r"step \d+: Persisted|step \d+: Tick\(\)\n    Send\(to='a'", out)
    assert "    Fence(fence=" in out
    assert {local_time(at - ago) for ago in (0, 1, 2)} == set(re.findall(r"(?m)^(\S+ \S+)\.\d+  step", out))
    code, _, err = replay(failover(), "--since", "1h")
    assert (code, "has nothing of that time" in err) == (2, True)


def test_another_decision_is_named_with_its_step(replay, monkeypatch) -> None:
    monkeypatch.setattr(Membership, "_dead_at", lambda self, peer: peer.heard_at + self.timing.deadtime + 1)
    code, out, _ = replay(failover())
    assert code == 1
    assert re.search(r"step \d+ of b differs", out)
    assert "fence a" not in out
    found = json.loads(replay(failover(), "--json")[1])
    assert found["same"] is False
    assert found["difference"]["number"] == found["replayed"]


def test_another_heartbeat_is_a_difference_too(replay, monkeypatch) -> None:
    monkeypatch.setattr("hamgr.core.heartbeats.REVISION", 99)
    code, out, _ = replay(failover())
    assert code == 1
    assert "step 1 of b differs" in out
    assert "So a message or a time differs" in out


def test_other_words_are_no_other_decision(replay) -> None:
    def reword(steps: list[Any]) -> None:
        steps[:] = json.loads(json.dumps(steps).replace("b starts in epoch", "b begins in epoch"))

    code, out, _ = replay(edited(b"steps", reword))
    assert (code, out.splitlines()[-1]) == (0, "Only the words differ in 1 step.")


def test_another_core_is_named(replay) -> None:
    code, _, err = replay(edited(b"head", lambda head: head.update(core="0123", version="9.9")))
    assert code == 0
    assert "hamgr 9.9 with core 0123 recorded this" in err


def test_a_pushed_configuration_is_not_recorded() -> None:
    text = b"".join(unpacked(failover()))
    assert b"ConfigPart" in text
    assert b"ConfigVerdict" in text
    assert b"pushed-" not in text


def test_a_saved_recording_has_no_secrets_and_replays_the_same(replay, tmp_path: Path) -> None:
    assert all(b"hunter2" in one for one in unpacked(failover())[-2:]), "it has spread into the checkpoints"
    config, saved = tmp_path / "hamgr.toml", tmp_path / "bug.gz"
    config.write_text(CONFIG)
    assert replay(failover(), "--save", str(saved), "--config", str(config))[0] == 0
    assert saved.stat().st_mode & 0o777 == 0o600
    assert not re.search(b"hunter2|abcdef123", gzip.decompress(saved.read_bytes()))
    code, out, err = replay(saved.read_bytes())
    assert (code, err) == (0, "")
    assert "db: *** is wrong, and so is token=***" in out
    assert "exists; name another file" in replay(failover(), "--save", str(saved))[2]


def steps_in(replay, data: bytes, warning: str) -> int:
    code, out, err = replay(data, "--json", "--all")
    assert (code, warning in err) == (0, True), err
    return json.loads(out)["replayed"]


def test_what_is_whole_is_used(replay) -> None:
    data, whole = failover(), steps_in(replay, failover(), "")
    cut = steps_in(replay, data[:-300], "is cut off")
    assert whole - 100 < cut < whole
    assert steps_in(replay, data[:-300] + bytes(8192), "Only what") >= cut, "as after a power failure"
    second = data.index(BEGINNING, 1)
    flipped = data[: second - 300] + bytes([data[second - 300] ^ 4]) + data[second - 299 :]
    assert whole - 100 < steps_in(replay, flipped, "is damaged") < whole, "the later segments are whole"


def test_no_damage_passes_for_a_difference(replay) -> None:
    chance, data = random.Random(1), failover()[: failover().index(BEGINNING, 1)]
    for _ in range(20):
        damaged = bytearray(data)
        damaged[chance.randrange(10, len(data) - 20)] ^= 1 << chance.randrange(8)
        assert replay(bytes(damaged))[0] in (0, 2)


@pytest.mark.parametrize(
    "data",
    [b"", b"[cluster]\n", b"cos\nsystem\n(S'true'\ntR.", gzip.compress(b"a report"), packed(bytes(10 << 20))],
    ids=["empty", "text", "pickle", "gzip", "zeros"],
)
def test_a_foreign_file_is_refused(replay, data: bytes) -> None:
    code, out, err = replay(data)
    assert (code, out) == (2, "")
    assert "is no recording of hamgr" in err


def test_what_can_be_no_recording_is_refused_unread(tmp_path: Path, capsys) -> None:
    os.mkfifo(tmp_path / "pipe")
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(5 << 30)
    for name, why in {
        "pipe": "neither a file",
        "huge": "has 5120 MB",
        "": "holds no recording",
        "x": "No such",
    }.items():
        assert main(["replay", str(tmp_path / name)]) == 2
        assert why in capsys.readouterr().err


def test_a_later_format_and_a_bomb_are_refused(replay) -> None:
    code, out, err = replay(edited(b"head", lambda head: head.update(format=2)), "--json")
    assert (code, json.loads(out)["same"]) == (2, None)
    assert "has format 2; this hamgr reads format 1" in err
    head = unpacked(failover())[0].splitlines(keepends=True)[0]
    assert "unpacks to more than hamgrd ever writes" in replay(packed(head + bytes(10 << 20)))[2]


def doubling(rows: list[Any]) -> None:
    rows.append(["tuple"])
    rows += [["tuple", [number], [number]] for number in range(len(rows) - 1, len(rows) + 60)]
    rows.append(["set", [len(rows) - 1]])


HARMFUL: dict[str, Callable[[list[Any]], object]] = {
    "a function of Python": lambda rows: rows.append(["os.system", "true"]),
    "a class that the core imports": lambda rows: rows.append(["classes.Path", "/"]),
    "the class that writes anywhere": lambda rows: rows.append(["undo.Memory", {}]),
    "a method of Python": lambda rows: rows.append(["method", "__init__", [0]]),
    "a method of a string": lambda rows: rows.append(["method", "format", "{0}"]),
    "a field of Python": lambda rows: rows[0][1].update(__class__=[1]),
    "a new enum": lambda rows: rows.append(["effects.Kind", "Other", "a b"]),
    "a tuple in itself": lambda rows: rows.append(["tuple", [len(rows)]]),
    "a tuple that doubles": doubling,
}


@pytest.mark.parametrize("name", HARMFUL)
def test_a_checkpoint_can_make_only_what_the_core_has(replay, name: str) -> None:
    code, out, err = replay(edited(b"rows", HARMFUL[name]))
    assert (code, out) == (2, "")
    assert "is malformed" in err


@pytest.mark.parametrize(
    "step", [[1.0, {"": ["os.system", "true"]}], [1.0, {"": ["node.Node"]}], [1.0, 7], [1e300, {"": ["events.Tick"]}]]
)
def test_a_step_can_hold_only_an_event(replay, step: list[Any]) -> None:
    code, _, err = replay(edited(b"steps", lambda steps: steps.append(step)))
    assert (code, "is malformed" in err) == (2, True)


def test_a_state_that_keeps_the_core_busy_is_given_up(replay, monkeypatch) -> None:
    def no_keepalive(rows: list[Any]) -> None:
        next(row for row in rows if row[0] == "cluster.Timing")[1] = 0.0

    monkeypatch.setattr(limits, "STEP_SECONDS", 0.3)
    code, _, err = replay(edited(b"rows", no_keepalive))
    assert (code, "does not end within 0.3 s" in err) == (2, True)


def test_saving_warns_if_it_does_not_know_the_secrets(replay, tmp_path: Path) -> None:
    code, _, err = replay(failover(), "--save", str(tmp_path / "bug.gz"), "--config", str(tmp_path / "missing.toml"))
    assert (code, "the passwords in it are not hidden" in err) == (0, True)
