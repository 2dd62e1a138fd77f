"""A node can tell its status after any event, also between the loss of a member and the next decision."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.core.node import Node
from hamgr.sim.scenario import play, read

SCENARIOS = Path(__file__).parents[1] / "scenarios"


@pytest.mark.parametrize("name", ["lms-arbiter-lost", "split-of-six-in-three-ffsplit"])
def test_a_coordinator_that_lost_members_and_its_quorum_explains_its_groups(name, monkeypatch) -> None:
    step, explained = Node.step, set()

    def step_and_ask(node, now, event):
        effects = step(node, now, event)
        if node.role == "coordinator":
            explained.update(line for group in node.status(now).groups for line in group.why)
        return effects

    monkeypatch.setattr(Node, "step", step_and_ask)
    assert play(read(SCENARIOS / name)).failure == ""
    assert "not c: c is not online" in explained
