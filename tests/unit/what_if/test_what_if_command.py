"""`hamgr what-if` with only a file, and the parts that read a running cluster."""

from __future__ import annotations

import argparse
import json
import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from imagined import CLUSTERS, setting, tables, verdict

from hamgr.cli import config as pushing
from hamgr.cli.main import main
from hamgr.client import Client
from hamgr.client.values import Event
from hamgr.faults.catalogue import in_words
from hamgr.faults.outcome import Times
from hamgr.what_if import difference, measuring, survey
from hamgr.what_if.model.warming import warmed_up
from hamgr.what_if.pool import OutOfTime, Pool, SimulationError
from hamgr.what_if.present import Present, present_of

PAIR = str(CLUSTERS / "pair.toml")


def what_if(capsys: pytest.CaptureFixture[str], *words: str, code: int = 0) -> str:
    assert main(["what-if", *words]) == code
    return " ".join("".join(capsys.readouterr()).split())


def test_without_a_daemon_it_tells_the_story_from_the_file(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    file = tmp_path / "hamgr.toml"
    file.write_text(Path(PAIR).read_text().replace("[cluster]", f'[cluster]\nadmin_socket = "{tmp_path}/none.sock"'))
    told = what_if(capsys, "--config", str(file), "Power-Off", "A", "--start-time", "WEB=4s")
    assert f"from {file} alone, with all nodes well: web runs on a" in told
    assert "Times given: start of web 4s. Times assumed: start of db 1s" in told
    assert "[b] fencing a at level 1" in told
    assert "web is down for 6.0 s, and then serves on b. The groups need no human." in told
    assert [path.name for path in tmp_path.iterdir()] == ["hamgr.toml"]


def test_the_table_of_single_faults_fits_a_screen(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["what-if", "--offline", "--singles", PAIR]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert max(map(len, lines)) <= 120
    first = lines[lines.index("One fault is enough: a human must come:") + 2]
    assert " ".join(first.split()) == "power-fail a (+1) web until you come a node can't be fenced 1"


@pytest.mark.parametrize("ucast", ["", "ucast eth1 10.0.0.2\n", "ucast eth1 10.0.0.1\nucast eth1 10.0.0.2\n"])
def test_heartbeats_files_need_neither_keys_nor_a_node(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, ucast: str
) -> None:
    shutil.copy(CLUSTERS / "heartbeat/haresources", tmp_path)
    (tmp_path / "ha.cf").write_text(
        (CLUSTERS / "heartbeat/ha.cf").read_text().replace("bcast eth1\n", ucast or "bcast eth1\n")
    )
    found = json.loads(what_if(capsys, "--offline", "--json", "--ha-dir", str(tmp_path), "power-off paul"))
    assert {group["after"] for group in found["groups"]} == {"silas"}
    assert bool(found["notes"]) == bool(ucast)


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["poweroff", "a"], 'did you mean "power-off"'),
        (["kill a", "--all"], "not both"),
        (["kill a", "--stop-time", "wbe=2s"], 'did you mean "web"'),
        (["kill a", "--boot-time", "soon"], "--boot-time: found 'soon', allowed"),
        (["kill a", "--file", "/nowhere.toml"], "/nowhere.toml"),
    ],
)
def test_wrong_words_are_told_what_is_allowed(capsys: pytest.CaptureFixture[str], words: list[str], said: str) -> None:
    assert said in what_if(capsys, "--offline", "--file", PAIR, *words, code=2)


def test_without_words_it_lists_the_faults(capsys: pytest.CaptureFixture[str]) -> None:
    assert "fence-fails DEVICE the fence device DEVICE does not answer: bmc-a, bmc-b" in what_if(
        capsys, "--offline", PAIR
    )


def test_a_named_socket_must_answer(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    assert "none.sock" in what_if(capsys, "--socket", f"{tmp_path}/none.sock", PAIR, "kill a", code=1)


def test_a_pool_tells_of_an_error_and_of_the_end_of_its_time() -> None:
    pair = setting(tables("pair"))
    with pytest.raises(SimulationError, match="KeyError"), Pool() as pool:
        survey.Runs(pool, replace(pair, present=Present(gone=frozenset("z")))).of([()])
    with pytest.raises(OutOfTime), Pool(seconds=0) as pool:
        survey.Runs(pool, pair).of([()])


@pytest.mark.parametrize(
    "present",
    [
        Present("b", {"web": "b", "db": "b"}, holds={"web": "b"}, standby=frozenset("a"), arbiter_down=True),
        Present("a", {"web": "a", "db": "a"}, gone=frozenset("b"), maintenances=("group db",)),
        Present("a", {"web": "a", "db": "b"}, links_down=frozenset({("b", "ha")}), maintenances=("network",)),
        Present("a", {"web": "a", "db": "a"}, health={"b": 1}),
    ],
)
def test_the_status_of_a_warmed_cluster_gives_its_present_state_back(present: Present) -> None:
    topology = setting(tables("pair")).topology
    cluster = warmed_up(topology, Times(), present)
    for _ in range(20):
        cluster.beat()
    daemon = cluster.servers[present.coordinator].process
    assert present_of(daemon.node.status(daemon.local_now()), topology.config) == present


def test_times_are_the_slowest_of_the_last_five() -> None:
    def event(at: float, kind: str, reporter: str = "a", group: str = "web", node: str = "a", text: str = "") -> Event:
        return Event(1, 5e8, at, reporter, kind, node, group, "", text, {"level": "1"})

    starts = [
        one
        for at, took in enumerate((9, 1, 3, 1, 1, 1), 1)
        for one in (event(10 * at, "group-starting"), event(10 * at + took, "group-started"))
    ]
    others = [
        event(100, "group-stopping"),
        event(5, "group-stopped", reporter="b"),
        event(120.5, "group-failed", text="web can't be stopped on a: lsb: stop did not end within 20 s"),
        event(130, "group-starting", group="db"),
        event(170, "group-failed", group="db", text="db failed on a: exit 1"),
        event(200, "fence-asked", reporter="b", group=""),
        event(202, "fence-confirmed", reporter="b", group=""),
    ]
    config = setting(tables("pair")).topology.config
    assert measuring.measured(config, [*starts, *others]) == Times({"web": 3}, {"web": 20.5}, {"bmc-a": 2})


def test_a_comparison_that_fails_stops_no_push(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    with Client(socket=tmp_path / "none.sock") as client:
        assert pushing._is_wanted(argparse.Namespace(json=False, check=True, no_what_if=True), client, b"")
        assert not capsys.readouterr().err
        assert pushing._is_wanted(argparse.Namespace(json=False, check=True, no_what_if=False), client, b"")
    assert "what-if can't tell" in capsys.readouterr().err


def test_the_worst_are_of_different_kinds_and_no_pair_that_is_only_its_half() -> None:
    pair = setting(tables("pair"))
    words = ["power-fail a", "power-off a, fence-fails bmc-a", "power-fail a, cut b ha", "power-off a", "power-off b"]
    outcomes = [
        (one := verdict(pair, text)).run.outcome(one.faults) for text in (*words, "fence-fails bmc-a", "cut b ha")
    ]
    assert [in_words(one.faults) for one in survey.worst(outcomes, 9)] == [words[at] for at in (0, 3, 1, 4)]


NEW_GROUP = {"group.mail.resource": [{"kind": "vip", "address": "10.0.0.105/24"}]}


@pytest.mark.parametrize(
    ("changes", "worse"),
    [
        ({"group.web.nodes": ["b", "a"]}, []),
        (NEW_GROUP, []),
        (NEW_GROUP | {"group.mail.nodes": ["a"]}, ["power-off a: mail"]),
        ({"group.web.nodes": ["a"]}, ["power-off a: web"]),
        ({"fence.bmc-a": None}, ["power-off a: web"]),
        ({"group.web.resource.1.monitor_interval": "1min"}, ["service-dies web: web"]),
    ],
)
def test_a_change_is_worse_only_if_a_kind_of_fault_does_more_harm(changes: dict[str, Any], worse: list[str]) -> None:
    old, new = (
        {
            found.faults: found
            for words in ("power-off a", "power-off b", "service-dies web", "standby a")
            if (found := verdict(one, words))
        }
        for one in (setting(tables("pair")), setting(tables("pair", changes)))
    )
    assert [f"{in_words(one.faults)}: {one.harm.subject}" for one in difference.worse(old, new)] == worse
    assert difference.worse(new, old) == []
