"""`hamgr what-if` and the question of `config push`, on a cluster that runs."""

from __future__ import annotations

import json

import pytest

from manual.machines import Machines
from manual.office import FILE, merged, settle
from manual.reader import Reader

NEW = "/root/new.toml"


@pytest.mark.manual("docs/what-if.md")
def test_it_begins_with_the_present_state_and_the_measured_times(office: Machines, page: Reader) -> None:
    told = " ".join(page.run(office).split())
    assert "Cluster office, as it runs now: web runs on a. Times measured: start of web" in told
    assert "and then serves on b" in told
    assert "One fault is enough: a human must come" in told

    office["a"].run("hamgr standby b")
    for node in office.nodes:  # one of them is not the coordinator
        found = json.loads(node.insist("hamgr what-if --json power-off a"))
        assert (found["running"], found["human"]) == (True, True)
        assert "b is on standby" in found["state"]
    office["a"].run("hamgr online b")
    assert office.owners() == ["a"]


def test_a_push_asks_only_a_human_and_only_when_a_fault_gets_worse(office: Machines) -> None:
    a, good = office["a"], office["a"].read(FILE)
    a.write(NEW, merged(good, 'group.web.nodes = ["a"]'))
    checked = a.run(f"hamgr config push {NEW} --check")
    assert "worse:  power-off a: web will be down until a human comes" in checked
    assert set(json.loads(a.run(f"hamgr config push {NEW} --check --json"))) == {"done", "text", "digest", "nodes"}

    terminal = a.start_at_terminal(f"hamgr config push {NEW}")
    terminal.answer(r"Push it anyway\? \[y/N\]", "")
    assert "not confirmed" in terminal.finish(code=1)
    assert a.read(FILE) == good

    assert "what-if" not in a.run(f"hamgr config push {NEW}")
    settle(office)
    a.write(NEW, good)
    assert "better: power-off a: web was down" in a.start_at_terminal(f"hamgr config push {NEW}").finish()
    assert office["b"].read(FILE) == good
