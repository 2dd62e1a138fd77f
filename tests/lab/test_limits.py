"""A machine at its limits: hamgrd can open no file, or make no process. Groups stay, are stopped in order when they are
to move, and nobody is fenced."""

from __future__ import annotations

import os
import resource
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import grpc
import pytest
from clusters import FAST, kinds, runs, watched
from conftest import LabFactory
from test_config_push import hamgr

from hamgr.lab.lab import Lab
from hamgr.lab.plan import VIP
from hamgr.v1 import admin_pb2, admin_pb2_grpc

pytestmark = [
    pytest.mark.lab,
    pytest.mark.root,
    pytest.mark.skipif(os.geteuid() != 0, reason="limits another's process"),
]

SERVICE = """#!/bin/sh
# It makes processes of its own, as scripts do.
case $1 in
  start) date >@HERE@/service.on ;;
  stop) cat @HERE@/service.on | grep -q . && rm -f @HERE@/service.on && date >>@HERE@/service.stopped ;;
  status) [ -e @HERE@/service.on ] || exit 3 ;;
esac
"""

WEB = f"""
[group.web]
nodes = ["a", "b"]
[[group.web.resource]]
kind = "vip"
address = "{VIP}/24"
interface = "eth0"
[[group.web.resource]]
kind = "lsb"
name = "service"
script = "@HERE@/service"
monitor_interval = "100ms"
stop_timeout = "5s"
"""

LOOKS = 100
UNASKED = "can't check the status of"
TAKEOVER = 0.6
"""Seconds without an answer that it takes at least when a node is lost (the deadtime)."""


@pytest.fixture
def cluster(lab: LabFactory) -> Lab:
    found = lab(**FAST, groups=WEB, boot="cp $LAB/service $HERE/service", scripts={"service": SERVICE})
    found.wait(runs(found, web="a"), 20, "web to run on a")
    found.wait(lambda: all(" is up" in found.node(node).log() for node in "ab"), 20, "all of hamgrd to run")
    return found


def owner(cluster: Lab) -> tuple[str, str]:
    """As b says: nobody can ask a while it has no file for another connection."""
    (found,) = cluster.status("b")["groups"]
    return found["owner"], found["state"]


def daemon_of(cluster: Lab, node: str) -> Path:
    """The directory in /proc, by the numbers of this process."""
    words = {str(cluster.layout.config), node}
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            try:
                found = (entry / "cmdline").read_text().split("\0")
            except OSError:
                continue
            if words <= {*found} and found[1].endswith("/hamgrd"):
                return entry
    raise AssertionError(f"no hamgrd of {node}")


def open_files(daemon: Path) -> set[int]:
    """Their numbers. What it has open only for a moment does not count."""
    return set.intersection(*({int(entry) for entry in os.listdir(daemon / "fd")} for _ in range(LOOKS)))


@contextmanager
def without_files(cluster: Lab, node: str) -> Iterator[None]:
    """Clients leave connections open, until it can open no other file."""
    daemon = daemon_of(cluster, node)
    pid = int(daemon.name)
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    with ExitStack() as leaked:
        while (lowest_free := min({*range(before[0])} - open_files(daemon))) < max(open_files(daemon)):
            own = [("grpc.use_local_subchannel_pool", 1)]
            channel = leaked.enter_context(grpc.insecure_channel(f"unix:{cluster.layout.admin_socket(node)}", own))
            admin_pb2_grpc.AdminStub(channel).GetStatus(admin_pb2.StatusRequest(), timeout=5)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (lowest_free, before[1]))
        try:
            yield
        finally:
            resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


def _pids_directory() -> Path | None:
    """Where a control group that limits processes can be made."""
    one, two = Path("/sys/fs/cgroup/pids"), Path("/sys/fs/cgroup")
    if os.access(one / "cgroup.procs", os.W_OK):
        return one
    control = two / "cgroup.subtree_control"
    return two if control.exists() and "pids" in control.read_text() and os.access(control, os.W_OK) else None


def _removed(group: Path, home: Path) -> bool:
    """Its processes go home, and may be making others meanwhile."""
    try:
        for pid in (group / "cgroup.procs").read_text().split():
            (home / "cgroup.procs").write_text(pid)
        group.rmdir()
    except OSError:
        return False
    return True


@contextmanager
def without_processes(cluster: Lab, node: str) -> Iterator[None]:
    """It can make no process more than it has, as at TasksMax=."""
    daemon, parent = daemon_of(cluster, node), _pids_directory()
    if parent is None:
        pytest.skip("no control group for processes can be made here")
    group = parent / f"hamgr-test-{os.getpid()}"
    line = next(line for line in (daemon / "cgroup").read_text().splitlines() if ":pids:" in line or "::" in line)
    home = parent / line.rpartition(":")[2].lstrip("/")
    group.mkdir()
    try:
        (group / "cgroup.procs").write_text(daemon.name)
        (group / "pids.max").write_text((group / "pids.current").read_text())
        yield
    finally:
        (group / "pids.max").write_text("max")
        cluster.wait(lambda: _removed(group, home), 20, f"{group} to be empty")


@pytest.mark.parametrize("limit", [without_files, without_processes])
def test_groups_stay_and_can_be_stopped_when_nothing_can_be_opened_or_made(cluster: Lab, limit) -> None:
    with watched(cluster) as prober, limit(cluster, "a"):
        cluster.wait(lambda: UNASKED in cluster.node("a").log(), 20, "a monitor that can't ask")
        time.sleep(2.0)  # many more of them: that they change nothing can't be waited for
        assert owner(cluster) == ("a", "started")
        assert prober.outages(TAKEOVER) == []
        moved = hamgr(cluster, "b", "takeover", "web", "--node", "b")
        assert moved.returncode == 0, moved.stderr
        cluster.wait(lambda: owner(cluster) == ("b", "started"), 20, "web to run on b")
        stopped = cluster.layout.disk("a") / "service.stopped"
        assert len(stopped.read_text().splitlines()) == 1
    told = {kind for node in "ab" for kind in kinds(cluster, node)}
    assert not {"fence-asked", "self-fence", "group-failed"} & told


@pytest.mark.parametrize("limit", [without_files, without_processes])
def test_a_dead_node_is_fenced_when_nothing_can_be_opened_or_made(cluster: Lab, limit) -> None:
    def confirmed() -> bool:
        return "fence-confirmed: a" in cluster.node("b").log()

    with limit(cluster, "b"):
        cluster.node("a").kill_daemon()
        cluster.wait(confirmed, 20, "a to be fenced")
        assert not cluster.node("a").is_on()
