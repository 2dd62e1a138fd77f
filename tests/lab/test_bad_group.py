"""A group whose script is naive, or broken, comes to a healthy cluster: it costs nobody the power, and no other group a
moment."""

from __future__ import annotations

import signal

import pytest
from clusters import FAST, kinds, runs, watched
from conftest import LabFactory
from test_config_push import config_of, hamgr, push, settled

from hamgr.lab.lab import Lab
from hamgr.lab.plan import VIP

pytestmark = pytest.mark.lab

TAKEOVER = 0.6
"""Seconds without an answer that it takes at least when a node is lost (the deadtime)."""

WORKER = """#!/bin/sh
# As people write them: nothing is said of a worker that does not run.
case $1 in
  start) sleep 98765 & echo $! >@HERE@/worker.pid ;;
  stop) kill $(cat @HERE@/worker.pid) ;;
  status) kill -0 $(cat @HERE@/worker.pid) ;;
esac
"""

BROKEN = """#!/bin/sh
echo "worker: no configuration" >&2
exit 4
"""

WEB = f"""
[group.web]
nodes = ["a", "b"]
[[group.web.resource]]
kind = "vip"
address = "{VIP}/24"
interface = "eth0"
"""

GROUP = """
[group.worker]
nodes = ["b", "a"]
enabled = true

[[group.worker.resource]]
kind = "lsb"
name = "worker"
script = "@HERE@/worker"
monitor_interval = "200ms"
stop_timeout = "2s"
"""


def give(cluster: Lab, script: str) -> None:
    for node in "ab":
        file = cluster.layout.disk(node) / "worker"
        file.write_text(cluster.layout.placed(script))
        file.chmod(0o755)


def owner(cluster: Lab, name: str = "worker") -> tuple[str, str]:
    (found,) = (group for group in cluster.status("b")["groups"] if group["name"] == name)
    return found["owner"], found["state"]


def nobody_was_fenced(cluster: Lab) -> bool:
    told = {kind for node in "ab" for kind in kinds(cluster, node)}
    return not {"fence-asked", "self-fence"} & told


def test_a_naive_script_is_started_and_a_worker_that_dies_is_started_again(lab: LabFactory) -> None:
    cluster = lab(**FAST, own_file=True)
    cluster.wait_for_owner("a")
    give(cluster, WORKER)
    with watched(cluster) as prober:
        done = push(cluster, "a", config_of(cluster, "a") + cluster.layout.placed(GROUP))
        assert done.returncode == 0, done.stderr
        cluster.wait(lambda: settled(cluster, "a", "b") and owner(cluster) == ("b", "started"), 20, "the worker to run")
        pid_file = cluster.layout.disk("b") / "worker.pid"
        first = pid_file.read_text()
        killed = cluster.node("b").exec(["sh", "-c", f"kill -9 {first}"], check=False)
        assert killed.returncode == 0, killed.stderr
        cluster.wait(lambda: pid_file.read_text() not in ("", first), 20, "another worker")
        cluster.wait(lambda: owner(cluster) == ("b", "started"), 20, "it to count as started")
    assert prober.outages(TAKEOVER) == []
    assert nobody_was_fenced(cluster)


def test_a_broken_script_is_refused_or_comes_in_disabled(lab: LabFactory) -> None:
    cluster = lab(**FAST, own_file=True)
    cluster.wait_for_owner("a")
    old = config_of(cluster, "a")
    new = old + cluster.layout.placed(GROUP)
    give(cluster, BROKEN)
    with watched(cluster) as prober:
        refused = push(cluster, "a", new)
        assert refused.returncode == 1
        assert "worker status ended with 4 (unknown): worker: no configuration" in refused.stderr
        assert "enabled = false" in refused.stderr
        assert config_of(cluster, "a") == old
        assert push(cluster, "a", new.replace("enabled = true", "enabled = false")).returncode == 0
        cluster.wait(lambda: settled(cluster, "a", "b") and owner(cluster)[1] == "stop-failed", 20, "it to be told")
        assert push(cluster, "b", old).returncode == 0, "what can't be stopped can be taken out again"
        cluster.wait(lambda: settled(cluster, "a", "b"), 20, "the end of the push")
        assert [group["name"] for group in cluster.status("b")["groups"]] == ["web"]
    assert prober.outages(TAKEOVER) == []
    assert nobody_was_fenced(cluster)


def test_with_a_broken_script_from_the_first_start_on_all_else_runs_and_moves(lab: LabFactory) -> None:
    cluster = lab(**FAST, groups=WEB + GROUP, boot="cp $LAB/worker $HERE/worker", scripts={"worker": BROKEN})
    cluster.wait(runs(cluster, web="a"), 20, "web to run on a")
    cluster.wait(lambda: owner(cluster)[1] == "stop-failed", 20, "the worker to be in doubt")
    status = hamgr(cluster, "a", "status").stdout
    assert "hamgr has not started it there since the boot" in status
    cluster.node("a").kill_daemon(signal.SIGTERM)
    cluster.wait(lambda: owner(cluster, "web") == ("b", "started"), 20, "web to run on b after a clean end of a")
    assert "node-left" in kinds(cluster, "b")
    assert "fence-asked" not in kinds(cluster, "b")
    assert cluster.node("a").is_on()


def test_the_same_broken_script_from_heartbeats_files_holds_nothing_up(lab: LabFactory) -> None:
    """Heartbeat tried a stop that fails again and again; here each node does that for two minutes."""
    scripts = {"ha.d/resource.d/worker": BROKEN}
    cluster = lab(**FAST, ha_dir=True, groups=f"a {VIP}/24/eth0\nb worker\n", scripts=scripts)
    cluster.wait_for_owner("a")
    assert owner(cluster)[1] == "stopping"
    moved = cluster.node("a").exec(["hamgr", "--ha-dir", str(cluster.layout.ha_dir), "standby", "a"], check=False)
    assert moved.returncode == 0, moved.stderr
    cluster.wait_for_owner("b")
    assert nobody_was_fenced(cluster)
