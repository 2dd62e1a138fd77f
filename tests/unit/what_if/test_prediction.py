"""Single runs, against times that are worked out by hand.

In pair.toml the deadtime is 1 s, the lease 2.5 s, and each start, stop and fencing takes 1 s. web runs on a.
"""

from __future__ import annotations

from typing import Any

import pytest
from imagined import NO_ARBITER, WATCHDOGS, setting, tables, verdict

from hamgr.faults.outcome import Times
from hamgr.what_if.harm import Cause, Grade
from hamgr.what_if.prediction import RESTLESS
from hamgr.what_if.present import Present

PDU = {"fence.pdu": {"node": "a", "agent": "fence_apc_snmp", "level": 2, "options": {"ip": "10.0.7.1", "plug": "1"}}}
NGINX = "group.web.resource.1"
PROCESS = {NGINX: {"kind": "process", "command": ["/usr/sbin/nginx"]}}
CHECKED = {
    "group.web.resource": [
        *tables("pair")["group"]["web"]["resource"],
        {"kind": "tcp", "address": "10.0.0.100", "port": 80, "monitor_interval": "300ms"},
    ]
}
PING = {"ping.gateway.targets": ["10.0.0.254"]}
DISK_ARBITER = {"arbiter": {"disk": "/dev/sdc"}}
ONLY_A = {"group.web.nodes": ["a"]}


@pytest.mark.parametrize(
    ("changes", "faults", "after", "outage", "fenced"),
    [
        ({}, "power-off a", "b", 1 + 1 + 1, "a"),
        ({}, "power-off b", "a", 0, "b"),
        ({}, "kill a", "b", 0.2 + 1, "a"),  # it serves until its power goes
        ({}, "standby a", "b", 1 + 1, ""),
        ({}, "cut a lan", "b", 1 + 1 + 1, ""),  # health_delay, stop, start
        (PING, "cut a lan", "b", 1 + 1 + 1 + 1, ""),  # the lost ping begins the delay anew
        ({}, "cut a ha", "a", 0, ""),
        ({}, "service-dies web", "a", 2 + 1 + 1, ""),
        (PROCESS, "service-dies web", "a", 1 + 1, ""),
        (CHECKED, "service-dies web", "a", 2 * 0.3 + 1 + 1, ""),
        ({}, "service-broken web a", "b", 2 + 1 + 1 + 1 + 1, ""),
        (PDU, "power-off a, fence-fails bmc-a", "b", 1 + 3 * 2 + 0.15 + 1 + 1, "a"),
        (DISK_ARBITER, "power-off a", "b", 1 + 1 + 1, "a"),
        (NO_ARBITER, "power-off a", "b", 1 + 2 + 1 + 1, "a"),  # fence_delay
        ({"cluster.takeover_delay": "1min"}, "power-off a", "b", 1 + 60 + 1 + 1, "a"),
        (WATCHDOGS, "power-fail a", "b", 1 + 2 * 2.5 + 100 + 2 + 1 + 1, ""),  # two leases, all stop time-outs
        (ONLY_A | {"group.web.restarts": 0}, "service-dies web", "a", 2 + 600 + 1, ""),  # failure_timeout
        ({"timing": {"keepalive": "50ms", "deadtime": "30s"}}, "power-off a", "b", 30 + 1 + 1, "a"),
    ],
)
def test_a_group_comes_back_when_it_should(
    changes: dict[str, Any], faults: str, after: str, outage: float, fenced: str
) -> None:
    run = verdict(setting(tables("pair", changes)), faults).run
    web = run.groups[0]
    assert (web.before, web.after, web.two_owners, run.fenced) == ("a", after, False, set(fenced))
    assert web.outage == pytest.approx(outage, abs=0.25)


@pytest.mark.parametrize(
    ("changes", "faults", "grade", "cause"),
    [
        ({}, "power-fail a", Grade.HUMAN, Cause.NO_FENCING),
        ({}, "power-off a, switch-off 10.0.9.0/24", Grade.HUMAN, Cause.NO_FENCING),
        ({}, "power-off b, arbiter-down", Grade.HUMAN, Cause.NO_QUORUM),
        ({}, "power-off a, power-off b", Grade.BEYOND, Cause.NOTHING_LEFT),
        ({}, "switch-off lan", Grade.BEYOND, Cause.NO_CLIENTS),
        (ONLY_A, "power-off a", Grade.HUMAN, Cause.NO_NODE),
        ({"cluster.mode": "ask"}, "power-off a", Grade.HUMAN, Cause.APPROVAL),
        ({f"{NGINX}.start_timeout": "500ms"}, "power-off a", Grade.HUMAN, Cause.START_FAILS),
        ({"fence.bmc-a": {"node": "a", "agent": "fence_hamgr_null"}}, "kill a", Grade.TWO_OWNERS, Cause.LIAR),
    ],
)
def test_what_stays_down_has_its_cause(changes: dict[str, Any], faults: str, grade: Grade, cause: Cause) -> None:
    (harm,) = (
        one
        for one in verdict(
            setting(tables("pair", changes), Times(start={"db": 0.1}, fence={"bmc-a": 0.1})), faults
        ).harms
        if one.subject == "web"
    )
    assert (harm.grade, harm.cause) == (grade, cause)


@pytest.mark.parametrize(("self_fence", "serves"), [("stop", ""), ("reboot", ""), ("none", "a")])
def test_the_guard_acts_when_nobody_fences_a_dead_daemon(self_fence: str, serves: str) -> None:
    run = verdict(setting(tables("pair", {"cluster.self_fence": self_fence})), "kill a, fence-fails bmc-a").run
    assert run.groups[0].after == serves


def test_a_node_that_is_switched_on_again_takes_its_group_back() -> None:
    changes = {"group.db.nodes": ["b"], "cluster.fence_action": "reboot", "link.lan": None}
    changes |= {f"node.{node}.address.lan": None for node in "ab"}
    slow_stop = Times(stop={"db": 1.0}, boot=60.0)
    db = verdict(
        setting(
            tables("pair", changes | {"group.web.resource.1.stop_timeout": "500ms", "group.web.nodes": ["b", "a"]}),
            slow_stop,
        ),
        "service-dies web",
    ).run.groups[1]
    assert (db.after, db.outage) == ("b", pytest.approx(60 + 1, abs=1))


def test_a_lost_disk_moves_the_group_that_probes_it() -> None:
    db = verdict(setting(tables("pair")), "disk-lost b").run.groups[1]
    assert (db.after, db.outage) == ("a", pytest.approx(3 + 1 + 1, abs=0.1))


@pytest.mark.parametrize(
    ("changes", "faults"),
    [({}, "disk-full b, site-lost south"), ({"quorum.algorithm": "lms"}, "power-off c, site-cut north")],
)
def test_elections_that_nobody_can_win_end_the_run(changes: dict[str, Any], faults: str) -> None:
    run = verdict(setting(tables("five", changes)), faults).run
    assert run.groups[2].outage is None
    assert RESTLESS not in run.waits


@pytest.mark.parametrize(
    ("present", "faults", "before", "after"),
    [
        (Present(owners={"web": "b"}), "power-off b", "b", "a"),
        (Present(owners={"web": "b"}, holds={"web": "b"}), "arbiter-down", "b", "b"),
        (Present(standby=frozenset("b")), "power-off a", "a", ""),
        (Present(gone=frozenset("a")), "service-dies web", "b", "b"),
        (Present(gone=frozenset("b")), "arbiter-down", "a", ""),
        (Present(silent=frozenset("a"), devices_dead=frozenset({"bmc-a"})), "cut b ha", "", ""),
        (Present(barred=frozenset({("web", "b")})), "standby a", "a", "a"),
        (Present(arbiter_down=True), "power-off a", "a", ""),
        (Present(devices_dead=frozenset({"bmc-a"})), "power-off a", "a", ""),
        (Present(links_down=frozenset({("b", "lan")}), coordinator="b"), "cut a ha, cut a 10.0.8.0/24", "a", "b"),
        (Present(maintenances=("cluster",)), "power-off a", "a", ""),
        (Present(maintenances=("group web",)), "service-dies web", "a", ""),
    ],
)
def test_a_run_begins_with_the_present_state(present: Present, faults: str, before: str, after: str) -> None:
    web = verdict(setting(tables("pair"), present=present), faults).run.groups[0]
    assert (web.before, web.after) == (before, after)
