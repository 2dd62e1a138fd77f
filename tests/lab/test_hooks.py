"""A group with a hook, and with another interface on each node: started, adopted and moved."""

from __future__ import annotations

import pytest
from clusters import ORDINARY, insist, kinds, runs

from hamgr.lab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.root]

ADDRESS = "192.0.2.7"
GROUP = f"""
[group.db]
nodes = ["a", "b"]
[[group.db.resource]]
kind = "hook"
start = ["sh", "-c", "echo start >>@HERE@/told"]
stop = ["sh", "-c", "echo stop >>@HERE@/told; exit 1"]
reserve = ["sh", "-c", "echo reserve >>@HERE@/told; exit 1"]
[[group.db.resource]]
kind = "vip"
address = "{ADDRESS}/24"
interface = {{ a = "eth0", b = "eth1" }}
[[group.db.resource]]
kind = "route"
to = "198.51.100.0/24"
interface = {{ a = "eth0", b = "eth1" }}
"""


def test_each_node_is_told_its_role_once_and_no_exit_code_fences(lab) -> None:
    cluster: Lab = lab(**ORDINARY, groups=GROUP)

    def told() -> list[str]:
        files = [cluster.layout.disk(node) / "told" for node in "ab"]
        return [" ".join(file.read_text().split()) if file.exists() else "" for file in files]

    def has_it(node: str, interface: str) -> bool:
        routes = cluster.node(node).exec(["ip", "route", "show", "dev", interface]).stdout
        return ADDRESS in routes and "198.51.100.0/24" in routes

    cluster.wait(lambda: told() == ["start", "reserve"], 60, "a to start, and b to be the reserve")
    assert has_it("a", "eth0")

    insist(cluster, "a", "maintenance", "on")
    cluster.wait(lambda: all(cluster.status(node)["maintenance"] for node in "ab"), 30, "the maintenance")
    cluster.node("a").kill_daemon()
    # Without its marks, a finds the group as another manager would have left it.
    marks = list(cluster.layout.disk("a").rglob("marks/db.*"))
    assert marks
    for mark in marks:
        mark.unlink()
    cluster.node("a").start_daemon()
    insist(cluster, "a", "maintenance", "off")
    record = marks[0].with_name("db.")
    cluster.wait(lambda: record.exists() and len(record.read_text().split()) > 0, 30, "a to adopt db")
    cluster.wait(runs(cluster, db="a"), 30, "db to run on a")
    assert told() == ["start", "reserve"]

    insist(cluster, "a", "takeover", "db", "--node", "b")
    cluster.wait(lambda: told() == ["start stop reserve", "reserve start"], 30, "the nodes to swap their roles")
    assert has_it("b", "eth1")
    assert cluster.owners(ADDRESS) == ["b"]
    assert "group-failed: the stop command of hook hook of db on a failed" in cluster.node("a").log()
    assert "fence-asked" not in kinds(cluster, "a") + kinds(cluster, "b")
