"""Which segments stay on the disk."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from hamgr.replay.shelf import FOLDER, Shelf, stored_in
from hamgr.replay.tape import Piece, Worth

ROOM = 100_000


def fill(shelf: Shelf, *worths: Worth) -> None:
    """A segment for each; twelve fit."""
    for worth in worths:
        shelf.write([Piece(b"", begins=True), Piece(random.Random(1).randbytes(8000), worth)])


def numbers(state_dir: Path) -> list[int]:
    return [one.number for one in stored_in(state_dir / FOLDER)]


@pytest.fixture(autouse=True)
def no_waiting_for_the_disk(monkeypatch) -> None:
    for name in ("fsync", "fdatasync"):
        monkeypatch.setattr(f"os.{name}", lambda _: None)


def test_idle_hours_do_not_push_an_incident_out(tmp_path: Path) -> None:
    shelf = Shelf(tmp_path, ROOM)
    fill(shelf, Worth.IDLE, Worth.INCIDENT, Worth.DECISIONS, *[Worth.IDLE] * 97)
    shelf.end_segment()
    assert numbers(tmp_path) == [2, 3, *range(91, 101)]
    files = list((tmp_path / FOLDER).iterdir())
    assert sum(file.stat().st_size for file in files) <= ROOM
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600}


def test_a_flapping_link_does_not_push_an_incident_out(tmp_path: Path) -> None:
    shelf = Shelf(tmp_path, ROOM)
    fill(shelf, Worth.INCIDENT, *[Worth.DECISIONS] * 99)
    shelf.end_segment()
    assert numbers(tmp_path) == [1, *range(90, 101)]


def test_the_end_of_the_last_life_counts_as_an_incident(tmp_path: Path) -> None:
    for count in (5, 50):
        shelf = Shelf(tmp_path, ROOM)
        fill(shelf, *[Worth.IDLE] * count)
    assert numbers(tmp_path) == [5, *range(45, 56)]


def test_a_smaller_bound_holds_from_the_next_start_and_spares_other_files(tmp_path: Path) -> None:
    for room in (ROOM, ROOM // 4):
        shelf = Shelf(tmp_path, room)
        (tmp_path / FOLDER / "notes.txt").touch()
        fill(shelf, *[Worth.IDLE] * (12 if room == ROOM else 1))
    assert numbers(tmp_path) == [11, 12, 13]
    assert (tmp_path / FOLDER / "notes.txt").exists()


def test_a_segment_never_outgrows_the_bound(tmp_path: Path) -> None:
    shelf = Shelf(tmp_path, 5000)
    with pytest.raises(OSError, match="replay_mb"):
        fill(shelf, Worth.IDLE)
