"""Real daemons, guards and watchdogs in the maintenance of the network and of a node."""

from __future__ import annotations

import signal

import pytest
from clusters import insist, kinds, kinds_when_up, promised

from hamgr.lab.lab import Lab
from hamgr.lab.plan import Fencing

pytestmark = [pytest.mark.lab, pytest.mark.root]

TIMES = {"keepalive": "200ms", "warntime": "800ms", "deadtime": "1500ms", "lease": "4s", "initdead": "20s"}
WEB = """
[group.web]
[[group.web.resource]]
kind = "vip"
address = "10.77.1.100/24"
interface = "eth0"
stop_timeout = "1s"
"""
RESET_BY = 3.0
"""Seconds after the end of a lease: the stop, the watchdog's time-out, and a margin."""


def wait_until_together(cluster: Lab) -> None:
    def together(name: str) -> bool:
        status = cluster.status(name)
        online = all(node["state"] in ("self", "online") for node in status["nodes"])
        return online and status["quorate"] and status["arbiter"]["connected"] and status["arbiter"]["voter"]

    cluster.wait(lambda: together("a") and together("b"), 30, "both nodes and the arbiter")


def test_the_watchdog_spares_a_node_only_while_a_maintenance_says_so(lab) -> None:
    cluster: Lab = lab(**TIMES, fencing=Fencing.NONE, watchdog="1s", groups=WEB)
    a = cluster.node("a")
    kinds_when_up(cluster, "a")
    wait_until_together(cluster)
    cluster.wait(lambda: cluster.status("a")["groups"][0]["states"]["a"] == "started", 30, "web to run on a")
    starts = kinds(cluster, "b").count("group-starting")

    insist(cluster, "b", "maintenance", "on", "--network", "--yes")
    cluster.separate("a", "b")
    cluster.separate("a", "arbiter")
    cluster.wait(lambda: not a.is_on() or cluster.status("a")["lease_left"] < -RESET_BY, 30, "the lease to be over")
    assert cluster.owners() == ["a"]
    cluster.heal()
    wait_until_together(cluster)
    insist(cluster, "b", "maintenance", "off", "--network")
    wait_until_together(cluster)

    insist(cluster, "b", "maintenance", "on", "--node", "a")
    a.kill_daemon(signal.SIGTERM)
    cluster.wait(lambda: not cluster.layout.daemon_pid("a").exists(), 30, "hamgrd to end")
    cluster.wait(lambda: cluster.status("b")["groups"][0]["states"].get("a") == "unknown", 30, "b to note the farewell")
    a.start_daemon()
    insist(cluster, "b", "maintenance", "off", "--node", "a")
    wait_until_together(cluster)
    assert cluster.owners() == ["a"]
    with promised():
        assert kinds(cluster, "b").count("group-starting") == starts

    a.kill_daemon()
    cluster.wait(lambda: not a.is_on(), 30, "the watchdog to reset a")
