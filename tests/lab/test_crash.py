"""A hamgrd that crashes is started again at once: nothing is fenced and no group moves, on a busy machine too."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable, Iterator

import pytest
from clusters import ORDINARY, kinds, runs, watched

from hamgr.lab.lab import Lab

pytestmark = [pytest.mark.root, pytest.mark.lab]

CRASHES = 3
COSTS = {
    "node-dead",
    "fence-asked",
    "fence-confirmed",
    "group-starting",
    "group-stopping",
    "group-failed",
    "quorum-lost",
}


@pytest.fixture
def busy() -> Iterator[None]:
    """Three processes for each processor that only compute."""
    command = [sys.executable, "-c", "while True: pass"]
    computing = [subprocess.Popen(command, start_new_session=True) for _ in range(3 * (os.cpu_count() or 1))]
    yield
    for process in computing:
        process.kill()
        process.wait()


def lives(cluster: Lab) -> int:
    """How often b has seen a new life of a's daemon take the last one's place."""
    return sum("a has restarted" in event.text for event in cluster.events("b"))


def test_a_daemon_that_crashes_keeps_its_machine_and_its_groups(lab: Callable[..., Lab], busy: None) -> None:
    cluster = lab(**ORDINARY)
    cluster.wait(runs(cluster, web="a"), 60, "the group to be started")
    owner, before = cluster.node("a"), len(kinds(cluster, "b"))
    with watched(cluster) as prober:
        prober.wait_for_answer("a")
        for crash in range(1, CRASHES + 1):
            owner.kill_daemon()
            owner.start_daemon()
            cluster.wait(lambda wanted=crash: lives(cluster) == wanted, 30, "b to hear the next daemon")
            cluster.wait(runs(cluster, web="a"), 30, "a to have its group again")
            assert not COSTS & {*kinds(cluster, "a")}
    assert not COSTS & {*kinds(cluster, "b")[before:]}
    assert owner.is_on()
    assert {answer.node for answer in prober.answers()} == {"a"}
