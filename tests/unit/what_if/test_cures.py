"""Weaknesses are named, and each cure is true: the file with it no longer has the row."""

from __future__ import annotations

import contextlib
import io
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import tomlkit
from imagined import CLUSTERS, NO_ARBITER, setting, tables, verdict

from hamgr.cli.main import main
from hamgr.cli.what_if import files, wording
from hamgr.faults.outcome import Times
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.what_if import table
from hamgr.what_if.changes import Cure, changed
from hamgr.what_if.curing import Curing
from hamgr.what_if.harm import Grade
from hamgr.what_if.pool import Pool

PLANTED = {
    "switch-off core": ("The links ha1 and ha2 hang on one switch, core", "Put ha2 on another switch"),
    "power-fail right": ("pdu-b is on the power feed right, like b", "on another feed than its node"),
    "power-off a": ("backup may run only on a", "Add b to its nodes"),
    "standby b": ("db needs 45s to stop, and its stop_timeout is 20s", 'stop_timeout = "90s"'),
    "power-fail a": ("The cluster has no arbiter", "Add an arbiter"),
    "power-off a, switch-off mgmt": ("bmc-a and pdu-b hang on the switch mgmt", "Add a second fence level"),
    "cut a 10.0.0.0/24": ("web has stickiness = 5", "Remove its stickiness"),
    "service-dies web": ("A monitor looks at web only every 5min", 'monitor_interval = "10s"'),
    "disk-lost b": ("Nothing notices when db loses its disk", "probe = true"),
    "kill a": ('mail has mode = "manual"', 'mode = "automatic"'),
}


@pytest.fixture(scope="module")
def planted() -> dict[str, Any]:
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert (
            main(["what-if", "--offline", "--all", "--json", str(CLUSTERS / "planted.toml"), "--stop-time", "db=45s"])
            == 0
        )
    found = json.loads(out.getvalue())
    return found | {"outcomes": {one["faults"]: one for one in found["outcomes"]}}


@pytest.mark.parametrize("faults", PLANTED)
def test_each_of_ten_planted_weaknesses_is_named_with_its_cure(planted: dict[str, Any], faults: str) -> None:
    weakness, advice = PLANTED[faults]
    (row,) = (row for row in planted["rows"] if faults in row["faults"])
    shown = planted["outcomes"][row["faults"][0]]["cures"]
    assert any(weakness in cure["weakness"] and advice in cure["advice"] for cure in shown), shown


def test_the_table_is_short_and_begins_with_single_faults_that_need_a_human(planted: dict[str, Any]) -> None:
    sections = [row["section"] for row in planted["rows"]]
    assert (sections[0], sections[-1]) == ("singles-human", "beyond")
    assert len(sections) < 35 < 400 < len(planted["outcomes"])
    in_rows = {faults: row["section"] for row in planted["rows"] for faults in row["faults"]}
    assert in_rows["power-off a, power-off b"] == "beyond"
    assert "power-fail a, cut b ha1" not in in_rows


def test_the_cures_of_each_row_remove_it_from_the_file(planted: dict[str, Any], tmp_path: Path) -> None:
    file = tmp_path / "hamgr.toml"
    cured = [
        case
        for row in planted["rows"]
        for faults in {row["faults"][0], row["faults"][-1]}
        if (case := planted["outcomes"][faults])["cures"]
    ]
    assert len(cured) > 15
    for case in cured:
        cures = [Cure("", "", {tuple(one["key"]): one["value"] for one in cure["changes"]}) for cure in case["cures"]]
        file.write_text(tomlkit.dumps(changed(tables("planted"), cures)))
        left = verdict(setting(files.from_path(file).tables, Times(stop={"db": 45.0})), case["faults"]).harms
        for harm in (one for one in case["harms"] if one["mended"]):
            (before,) = [one["outage"] for one in case["groups"] if one["group"] == harm["subject"]] or [None]
            for rest in (one for one in left if one.subject == harm["subject"]):
                assert rest.grade is Grade.OUTAGE, case
                assert harm["grade"] != "outage" or rest.seconds < 0.7 * before, case


@pytest.fixture(scope="module")
def pool() -> Iterator[Pool]:
    with Pool() as found:
        yield found


def agent(name: str, **options: str) -> dict[str, Any]:
    return {"fence.bmc-a": {"node": "a", "agent": name, "options": options}}


ONE_LINK = {"link.lan": None, "node.a.address.lan": None, "node.b.address.lan": None}
ROOM = {f"node.{node}.capacity.cpu": 4 for node in "ab"} | {f"group.{one}.needs.cpu": 3 for one in ("web", "db")}


@pytest.mark.parametrize(
    ("changes", "faults", "words"),
    [
        ({}, "power-fail a", "Give each node a watchdog"),
        ({}, "power-off a, fence-fails bmc-a", "One failed fence device is enough"),
        ({}, "power-off b, arbiter-down", 'on_quorum_loss = "freeze"'),
        (NO_ARBITER, "power-fail a", "Add an arbiter"),
        (ONE_LINK, "switch-off ha", "ha is the only link"),
        ({"fence.bmc-a": None}, "power-off a", "a has no fence device"),
        (agent("fence_hamgr_ssh", ip="10.0.0.1"), "power-off a", "bmc-a needs a node that still works"),
        (agent("fence_hamgr_manual"), "power-off a", "bmc-a needs an administrator"),
        (agent("fence_hamgr_stonith", plugin="external/ssh"), "power-off a", "bmc-a needs another plug-in"),
        ({"power.left": {"nodes": ["a"], "devices": ["bmc-a"]}}, "power-fail left", "Give each node a watchdog"),
        ({"group.maintenance-page": tables("pair")["group"]["web"], "group.web": None}, "power-fail a", "a watchdog"),
        (agent("fence_hamgr_null") | {"cluster.self_fence": "none"}, "kill a", "says off without switching"),
        ({"fence.bmc-a.timeout": "200ms", "fence.bmc-a.attempts": 1}, "power-off a", "its timeout is 200ms"),
        ({"power.rack.nodes": ["a", "b"]}, "power-fail rack", "a and b have only the power feed rack"),
        (
            {"power.left": {"nodes": ["b"], "arbiter": True}, "group.db.nodes": ["a", "b"]},
            "power-fail left",
            "The arbiter is on the power feed left",
        ),
        (ONE_LINK | {"arbiter.address": "10.0.1.10"}, "switch-off ha", "ha is the only link"),
        (NO_ARBITER | ONE_LINK | {"cluster.fence_delay": "100ms"}, "switch-off ha", "ha is the only link"),
        (
            NO_ARBITER | {"link.ha": None} | {f"node.{one}.address.ha": None for one in "ab"},
            "cut a lan",
            "lan is the only link",
        ),
        (ROOM, "power-off b", "Give each node cpu = 6"),
        ({"group.db.apart_from": ["web"]}, "power-off b", "Remove its apart_from"),
        ({"group.db.together_with": ["web"], "group.web.nodes": ["a"]}, "power-off a", "web may run only on a"),
        (
            {"group.db.after": ["web"], "group.db.nodes": ["a", "b"], "group.web.nodes": ["a"]},
            "power-off a",
            "web may run only on a",
        ),
        ({"cluster.mode": "ask"}, "power-off a", 'The cluster has mode = "ask"'),
        ({"group.web.resource.1.start_timeout": "500ms"}, "standby a", "web needs 1s to start"),
        ({"group.web.restarts": 10}, "service-broken web a", "restarted 10 times"),
        ({"timing.deadtime": "30s"}, "power-off a", "deadtime is 30s"),
        ({"cluster.takeover_delay": "5min"}, "power-off a", "takeover_delay of 5min"),
        ({"cluster.health_delay": "1min"}, "cut a lan", "health_delay of 1min"),
    ],
)
def test_other_weaknesses_get_their_cure(pool: Pool, changes: dict[str, Any], faults: str, words: str) -> None:
    file = tables("pair", changes)
    found = verdict(setting(file), faults)
    (case,) = table.with_cures([table.Case(found, found.harms)], Curing(pool, found.setting, file, RESOURCE_KINDS))
    told = " ".join(" ".join(wording.story(case)).split())
    assert case.is_mended or faults == "power-off b, arbiter-down"
    assert words in told.partition("Cure:")[2], told
    left = verdict(setting(changed(file, case.cures)), faults).harms
    assert not [
        one
        for one in left
        for harm in case.mended
        if (one.subject, one.grade) == (harm.subject, harm.grade) and one.seconds >= harm.seconds
    ]
