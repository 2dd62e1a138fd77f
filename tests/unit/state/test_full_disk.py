"""A state directory on a file system that is full, as the kernel has it."""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hamgr.core.cluster_state import ClusterState, RosterEntry, Stamp
from hamgr.core.effects import StandbyRecord, StateRecord, TrialRecord
from hamgr.state.store import StateStore, StoreError

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a file system of its own needs root")

PAGE = 4096
STATE = StateRecord(ClusterState(Stamp(1, 1), "a", tuple(RosterEntry(f"node{number}", 1) for number in range(300))))


@pytest.fixture
def small(tmp_path: Path) -> Iterator[Path]:
    """A file system of four megabytes."""
    made = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", tmp_path], check=False)
    if made.returncode != 0:
        pytest.skip("no file system can be mounted here")
    yield tmp_path
    subprocess.run(["umount", "--lazy", tmp_path], check=True)


def fill(file: Path) -> None:
    """But for three pages: a short record needs one or two."""
    with contextlib.suppress(OSError), file.open("wb", buffering=0) as filler:
        while True:
            filler.write(bytes(PAGE))
    os.truncate(file, file.stat().st_size // PAGE * PAGE - 3 * PAGE)


def test_a_trial_fails_where_a_short_record_still_fits(small: Path) -> None:
    store = StateStore(small / "state", "office", "a")
    try:
        store.write(StandbyRecord(False))
        fill(small / "filler")
        store.write(StandbyRecord(True))
        with pytest.raises(StoreError, match="full"):
            store.write(STATE)
        with pytest.raises(StoreError, match="No space left on device"):
            store.write(TrialRecord())
        (small / "filler").unlink()
        store.write(TrialRecord())
        store.write(STATE)
    finally:
        store.close()
