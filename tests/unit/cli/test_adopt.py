"""`hamgr adopt` as a process: whom it asks, and what hamgrd may do afterwards."""

from __future__ import annotations

import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from hamgr.core.effects import InitialisedRecord, VoteRecord
from hamgr.state.binding import MACHINE
from hamgr.state.store import StateStore

HAMGR = Path(sys.executable).parent / "hamgr"
EXAMPLE = Path(__file__).parents[3] / "docs" / "example.toml"


@pytest.fixture
def config(tmp_path: Path) -> Path:
    file = tmp_path / "hamgr.toml"
    text = EXAMPLE.read_text()
    assert "[cluster]\n" in text
    file.write_text(text.replace("[cluster]\n", f'[cluster]\nstate_dir = "{tmp_path}/state"\n'))
    return file


def adopt(config: Path, *words: str) -> subprocess.CompletedProcess[str]:
    command = [HAMGR, "--config", str(config), "adopt", "--node", "a", *words]
    return subprocess.run(command, capture_output=True, text=True, timeout=30, stdin=subprocess.DEVNULL)


def store(config: Path) -> StateStore:
    return StateStore(config.parent / "state", "office", "a")


def test_without_a_terminal_it_needs_yes_and_does_nothing(config: Path) -> None:
    with closing(store(config)) as written:
        written.write(InitialisedRecord(0))
    done = adopt(config)
    assert (done.returncode, "--yes" in done.stderr) == (2, True)
    with closing(store(config)) as kept:
        assert kept.load().initialised


def test_the_node_is_on_this_machine_afterwards_and_votes_for_nobody_before_it_has_learned(config: Path) -> None:
    with closing(store(config)) as written:
        written.note(MACHINE, '{"fingerprint": "7", "board": "another", "cards": ["52:54:00:00:00:01"]}')
        written.write(InitialisedRecord(0))
        written.write(VoteRecord(4, "a"))
    done = adopt(config, "--yes")
    assert done.returncode == 0, done.stderr
    assert "this machine is node a of cluster office now" in done.stdout
    with closing(store(config)) as kept:
        assert (kept.load().initialised, kept.load().voted_for) == (False, "")
        assert "another" not in kept.recall(MACHINE)


def test_beside_a_running_hamgrd_it_is_refused(config: Path) -> None:
    with closing(store(config)):
        done = adopt(config, "--yes")
    assert done.returncode == 1
    assert "another hamgrd uses it" in done.stderr
