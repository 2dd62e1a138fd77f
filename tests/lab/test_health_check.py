"""A node's own health check counts when the arbiter chooses between two sides; that of a group moves it."""

from __future__ import annotations

import json
from collections.abc import Callable

import pytest
from clusters import FAST, ORDINARY, runs, watched

from hamgr.lab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.root]

GROUPS = """
[group.web]
[[group.web.resource]]
kind = "vip"
address = "10.77.1.100/24"
interface = "eth0"

[health.storage]
command = ["/usr/bin/test", "!", "-e", "@HERE@/sick"]
interval = "100ms"
"""


def test_of_two_nodes_that_lose_each_other_the_one_wins_whose_check_succeeds(lab: Callable[..., Lab]) -> None:
    cluster = lab(**FAST, groups=GROUPS, cluster='health_delay = "10min"')
    cluster.wait_for_owner("a")

    def health(node: str) -> int:
        (own,) = (one["health"] for one in cluster.status(node)["nodes"] if one["name"] == node)
        return int(own)

    cluster.wait(lambda: (health("a"), health("b")) == (1, 1), 10, "both to be well")
    with watched(cluster) as prober:
        cluster.node("a").exec(["touch", str(cluster.layout.here / "sick")])
        cluster.wait(lambda: health("a") == 0, 10, "a's check to fail")
        # a runs the group and is the tie-breaker: without the check it would win.
        cluster.separate("a", "b")
        prober.wait_for_answer("b", timeout=15)
    (won,) = [event.text for event in cluster.events("b") if event.kind == "coordinator" and "arbiter" in event.text]
    assert won.endswith("(b has the higher health than a (1, 0))")
    asked = ["hamgr-arbiter", "explain", "lab", "--json", "--config", str(cluster.layout.arbiter_config)]
    told = map(json.loads, cluster.arbiter.exec(asked).stdout.splitlines())
    (vote,) = [one for one in told if (one["rule"], one["node"]) == ("voted", "b")]
    assert {side["claimant"]: side["health"] for side in vote["knew"]["sides"]} == {"a": 0, "b": 1}


def test_a_check_of_one_group_moves_it_alone_and_it_waits_to_go_home(lab: Callable[..., Lab]) -> None:
    web = GROUPS.replace("[group.web]", '[group.web]\nnodes = ["b", "a"]\nfailback_delay = "1h"') + 'groups = ["web"]\n'
    other = '[group.other]\nnodes = ["b", "a"]\nresource = [{ kind = "vip", address = "10.77.1.101/24" }]'
    cluster = lab(**ORDINARY, groups=web + other, cluster='health_delay = "200ms"')
    cluster.wait(runs(cluster, web="b", other="b"), 30, "both to run on b")

    def explained() -> str:
        return cluster.node("a").exec(["hamgr", "--config", str(cluster.layout.config), "explain", "web"]).stdout

    sick = cluster.layout.disk("b") / "sick"
    sick.touch()
    cluster.wait(runs(cluster, web="a", other="b"), 30, "web alone to move")
    assert "not b: its health is -1, that of a 0" in explained()
    sick.unlink()
    cluster.wait(lambda: "not b: it must first be fit for 3600 s" in explained(), 30, "b to be well")
    assert runs(cluster, web="a", other="b")()
