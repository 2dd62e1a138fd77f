"""A real failover, replayed from the disks of the survivor and of the victim."""

from __future__ import annotations

import json
import re
import subprocess
import sys

import pytest
from clusters import FAST

from hamgr.lab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.root]

WITHOUT_FENCING = """
import sys
from hamgr.cli.main import main
from hamgr.core.fence_runs import FenceRuns
FenceRuns.finished = lambda *_: None
sys.exit(main(sys.argv[1:]))
"""
"""`hamgr` with a core that ignores what a fence device says."""


def replay(*words: object, hamgr: tuple[str, ...] = ("-m", "hamgr.cli.main")) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, *hamgr, "replay", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def test_both_nodes_decide_the_same_again_and_a_changed_core_does_not(lab) -> None:
    cluster: Lab = lab(**FAST)
    victim, survivor = (cluster.layout.disk(node) / "state" for node in "ab")
    cluster.wait_for_owner("a")
    cluster.wait(lambda: "web runs on a" in replay(victim).stdout, 30, "the start to be on a's disk")
    cluster.node("a").power_off()
    cluster.wait_for_owner("b")
    cluster.wait(lambda: "web runs on b" in replay(survivor).stdout, 30, "the takeover to be on b's disk")

    of_victim = replay(victim)
    assert (of_victim.returncode, of_victim.stderr) == (0, "")
    own = ["hamgr", "--config", str(cluster.layout.config), "replay"]
    told = cluster.node("b").exec(own).stdout
    assert re.search(r"(?s)a is dead.*-> fence a.*fence-confirmed.*-> start web.*\nthe same decisions", told)

    saved = cluster.layout.disk("b") / "bug.gz"
    cluster.node("b").exec([*own, "--save", str(saved)])
    assert json.loads(replay(saved, "--json").stdout)["same"]
    changed = replay(saved, hamgr=("-c", WITHOUT_FENCING))
    assert changed.returncode == 1
    assert re.search(r"step \d+ of b differs, at .*\n  the event:\n    FenceFinished", changed.stdout)

    cluster.node("a").power_on()
    cluster.wait(lambda: "start number 2" in replay(victim).stdout, 30, "a's next life to be on its disk")
    both = replay(victim)
    assert both.returncode == 0
    assert both.stdout.startswith(of_victim.stdout.rpartition("the same decisions")[0])
