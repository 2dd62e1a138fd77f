"""A step at the wrong time is refused before it changes the machine."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from hamgr.cli.changeover import command
from hamgr.cli.setup.errors import Failed
from hamgr.core.effects import VoteRecord
from hamgr.state.changeover import Step, read_step, write_step
from hamgr.state.store import StateStore, StoreError


@pytest.fixture
def steps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[command.Steps]:
    loaded, machine = Mock(node="a"), Mock()
    loaded.config.state_dir, loaded.config.spec.name, loaded.config.spec.groups = tmp_path, "office", ()
    machine.manager.drop_in = tmp_path / "drop-in"
    monkeypatch.setattr(command, "load", lambda *_: loaded)
    monkeypatch.setattr(command, "old_manager", lambda: machine.manager)
    monkeypatch.setattr(command, "Cluster", lambda _: machine.cluster)
    for name in ("run", "shown", "units", "Unit", "checks", "drop_ins"):
        monkeypatch.setattr(command, name, getattr(machine, name))
    yield command.Steps(Mock(config=tmp_path / "hamgr.toml"))
    assert not machine.mock_calls


@pytest.mark.parametrize(
    ("verb", "step", "reason"),
    [
        ("prepare", Step.RETIRED, "already retired"),
        ("prepare", Step.TAKEN, "last step has begun"),
        ("retire", Step.BACK, "no change-over"),
        ("finish", Step.RETIRED, "standby node"),
        ("back", Step.NONE, "no change-over"),
        ("back", Step.FINISHING, "last step has begun"),
        ("back", Step.TAKEN, "last step has begun"),
    ],
)
def test_the_wrong_order(steps: command.Steps, tmp_path: Path, verb: str, step: Step, reason: str) -> None:
    write_step(tmp_path, step)
    with pytest.raises(Failed, match=reason):
        getattr(steps, verb)()
    assert read_step(tmp_path) is step


def test_prepare_after_a_change_over(steps: command.Steps, tmp_path: Path) -> None:
    (tmp_path / "drop-in").touch()
    with pytest.raises(Failed, match="already taken over"):
        steps.prepare()


def test_prepare_on_a_member_whose_hamgrd_runs_or_is_stopped(steps: command.Steps, tmp_path: Path) -> None:
    with closing(StateStore(tmp_path, "office", "a")) as store:
        store.write(VoteRecord(3, "b"))
        with pytest.raises(StoreError, match="another hamgrd uses it"):
            steps.prepare()
    with pytest.raises(Failed, match="already in a hamgr cluster"):
        steps.prepare()
    assert read_step(tmp_path) is Step.NONE
