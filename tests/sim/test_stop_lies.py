"""An agent says that a group is stopped, and it runs: the node's own look at it must keep that from everybody else."""

from __future__ import annotations

import pytest

from hamgr.core.cluster import ClusterSpec, GroupSpec, NodeSpec
from hamgr.sim.checks.violation import Violation
from hamgr.sim.conditions import CALM
from hamgr.sim.faults import Fault, begin
from hamgr.sim.machines.services import Service
from hamgr.sim.shape import BRISK, LINKS
from hamgr.sim.world import World

SPEC = ClusterSpec("lies", tuple(NodeSpec(name) for name in "abc"), (GroupSpec("web"),), BRISK, LINKS)

STORIES = {
    "it is moved": ("10s stop-lies a web", "11s standby a"),
    "its daemon starts anew where it is not wanted": (
        "10s takeover web b",
        "20s stop-lies b web",
        "21s kill b",
        "21s standby b",
        "22s start b",
    ),
}


def tell(*lines: str) -> World:
    faults = []
    for line in lines:
        at, *words = line.split()
        faults.append(Fault(float(at.removesuffix("s")), tuple(words)))
    world = World(SPEC, CALM, 1)
    begin(world, faults, SPEC.names)
    world.engine.run_until(40.0)
    return world


@pytest.mark.parametrize("story", list(STORIES))
def test_what_runs_on_is_started_nowhere_else_before_its_machine_is_off(story: str) -> None:
    world = tell(*STORIES[story])
    assert len(world.checker.owners("web")) == 1


@pytest.mark.parametrize("story", list(STORIES))
def test_without_that_look_two_machines_run_it(monkeypatch: pytest.MonkeyPatch, story: str) -> None:
    monkeypatch.setattr(Service, "found_in_use", lambda service: False)
    with pytest.raises(Violation) as broken:
        tell(*STORIES[story])
    assert broken.value.name == "one-owner"
