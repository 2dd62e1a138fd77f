"""A copy of a node's machine is switched on beside the original."""

from __future__ import annotations

import json
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from clusters import FAST, insist, kinds, watched
from conftest import LabFactory

from hamgr.lab.lab import Lab
from hamgr.lab.plan import node_address, ports

pytestmark = pytest.mark.lab


def copy_disk(lab: Lab, node: str) -> Path:
    """The client's machine stands for the copy: it gets the node's disk, and its address."""
    disk = lab.layout.disk("client")
    shutil.copytree(lab.layout.disk(node) / "state", disk / "state")
    lab.client.exec(["ip", "address", "add", f"{node_address(node, 'lan')}/24", "dev", "eth0", "nodad"], check=False)
    return disk


def hamgrd(lab: Lab, node: str) -> list[str]:
    return ["hamgrd", "--config", str(lab.layout.config), "--node", node]


def start_copy(lab: Lab, node: str) -> None:
    """Its daemon ends with the lab."""
    log = lab.layout.log("copy")
    lab.client.exec(["sh", "-c", f"setsid {' '.join(hamgrd(lab, node))} >{log} 2>&1 </dev/null &"])


def state_of(lab: Lab, node: str) -> str:
    """As node a sees it."""
    return {one["name"]: one["state"] for one in lab.status("a")["nodes"]}[node]


def is_told(lab: Lab, node: str) -> bool:
    """Of two machines that are b."""
    return any("speak as b" in event.text or "speaks as b" in event.text for event in lab.events(node))


def look_the_same(state: Path) -> None:
    """The copy's virtual hardware is the original's, as far as hamgrd can see."""
    with closing(sqlite3.connect(state / "state.db")) as store:
        ((text,),) = store.execute("select value from meta where key = 'machine'").fetchall()
        copied = {**json.loads(text), "cards": [port.mac for port in ports("client")]}
        store.execute("update meta set value = ? where key = 'machine'", (json.dumps(copied),))
        store.commit()


def test_a_copy_of_a_node_refuses_to_start_and_says_what_to_do(lab: LabFactory) -> None:
    cluster = lab(**FAST)
    cluster.wait_for_owner("a")
    copy_disk(cluster, "b")
    refused = cluster.client.exec(hamgrd(cluster, "b"), check=False)
    assert refused.returncode == 2
    (said,) = [line for line in refused.stderr.splitlines() if line.startswith("hamgrd: ")]
    assert "b runs on another machine (its network cards were 02:77:00:00:01:02" in said
    assert "run `hamgr adopt` here" in said


def test_a_disk_that_was_moved_to_another_machine_goes_on_there_after_an_adoption(lab: LabFactory) -> None:
    cluster = lab(**FAST)
    cluster.wait_for_owner("a")
    cluster.node("b").power_off()
    cluster.wait(lambda: state_of(cluster, "b") == "fenced", 20, "b to be fenced")
    copy_disk(cluster, "b")
    adopted = cluster.client.exec(["hamgr", "--config", str(cluster.layout.config), "adopt", "--node", "b", "--yes"])
    assert "this machine is node b of cluster lab now" in adopted.stdout
    # Otherwise it takes the kernel a while to see that the address has moved to another card.
    cluster.node("a").exec(["ip", "neighbour", "flush", "to", node_address("b", "lan")])
    start_copy(cluster, "b")
    cluster.wait(lambda: state_of(cluster, "b") == "online", 20, "b to be back on its new machine")
    cluster.wait(lambda: "learned epoch" in cluster.layout.log("copy").read_text(), 20, "b to vote again")


def test_a_copy_that_looks_like_the_original_gets_nothing_and_everybody_is_told(lab: LabFactory) -> None:
    cluster = lab(**FAST, auto_failback=False)
    cluster.wait_for_owner("a")
    insist(cluster, "a", "takeover", "web", "--node", "b")
    cluster.wait_for_owner("b")
    look_the_same(copy_disk(cluster, "b") / "state")
    with watched(cluster):
        start_copy(cluster, "b")
        for node in "ab":
            cluster.wait(lambda node=node: is_told(cluster, node), 20, f"{node} to be told")
        cluster.wait(lambda: "two machines speak as b" in cluster.arbiter.log(), 20, "the arbiter to be told")
        assert "speaks as b" in cluster.status("b")["warnings"][0]
        assert any("speak as b" in warning for warning in cluster.status("a")["warnings"])
        assert cluster.node("a").is_on()
        assert cluster.owners() == ["b"]
    assert not {"fence-asked", "quorum-lost"} & {*kinds(cluster, "a"), *kinds(cluster, "b")}
