"""Copies of machines: without the decision about who speaks for a node, the simulator must see what comes of them."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.core.peers import membership
from hamgr.core.peers.identity import Succession
from hamgr.core.votes.doubles import Doubles
from hamgr.sim.scenario import play, read

SCENARIOS = Path(__file__).parent.parent / "scenarios"


@pytest.mark.parametrize("name", ["copy-of-the-owner", "copy-that-looks-the-same"])
def test_if_every_new_life_were_believed_a_copy_would_lead_the_cluster(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    scenario = read(SCENARIOS / name)
    assert play(scenario).failure == ""
    monkeypatch.setattr(membership, "succession", lambda *facts: Succession.TAKEN)
    monkeypatch.setattr(Doubles, "taken_in", True)
    assert "the copy of b leads in epoch" in play(scenario).failure
