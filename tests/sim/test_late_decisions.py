"""Hundreds of groups are decided on in rounds. That breaks no promise: tried with few groups that wait as long."""

from __future__ import annotations

import pytest

from hamgr.core.local import batching
from hamgr.sim.run import plan, run
from hamgr.sim.shape import Wanted


@pytest.mark.parametrize("first", [1, 21, 221])
def test_rounds_that_make_decisions_late_break_no_promise(monkeypatch: pytest.MonkeyPatch, first: int) -> None:
    monkeypatch.setattr(batching, "MANY", 0)
    monkeypatch.setattr(batching, "PAUSE", 0.05)
    for seed in range(first, first + 10):
        assert run(plan(seed, Wanted())).failure is None, f"seed {seed}"
