"""To which machine a state directory belongs."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from hamgr.core.cluster_state import ClusterState, Stamp
from hamgr.core.effects import FenceRecord, InitialisedRecord, StagedRecord, StandbyRecord, StateRecord, VoteRecord
from hamgr.machine.hardware import Hardware
from hamgr.state.binding import adopt, bind
from hamgr.state.store import StateStore, StoreError, initialise

ONE, TWO, THREE = "52:54:00:00:00:01", "52:54:00:00:00:02", "52:54:00:00:00:03"
HERE = Hardware("4c4c4544-0042-3510-8056-b7c04f4d3532", frozenset({ONE, TWO}))
ELSEWHERE = Hardware("564d8c3e-57c3-9a21-5b2f-9c1e0a7d44f1", frozenset({THREE}))

Open = Callable[[], StateStore]


@pytest.fixture
def reopened(tmp_path: Path) -> Iterator[Open]:
    """The store of node b, as after a restart."""
    opened: list[StateStore] = []

    def again() -> StateStore:
        if opened:
            opened.pop().close()
        opened.append(StateStore(tmp_path, "office", "b"))
        return opened[0]

    yield again
    opened.pop().close()


def test_a_directory_without_a_machine_belongs_to_the_first_and_keeps_its_votes(reopened: Open) -> None:
    store = reopened()
    store.write(InitialisedRecord(0))
    store.write(VoteRecord(4, "a"))
    assert bind(store, HERE) == HERE.fingerprint
    assert (store.load().initialised, store.load().voted_for) == (True, "a")


def test_a_copy_on_another_machine_is_refused_with_what_differs_and_the_way_on(reopened: Open) -> None:
    bind(reopened(), HERE)
    with pytest.raises(StoreError) as refused:
        bind(reopened(), ELSEWHERE)
    for part in ("b runs on another machine", HERE.board, ELSEWHERE.board, ONE, THREE, "`hamgr adopt`"):
        assert part in str(refused.value)
    assert bind(reopened(), HERE) == HERE.fingerprint, "the original is not touched by that"


def test_a_machine_keeps_its_number_while_its_cards_are_replaced_one_by_one(reopened: Open) -> None:
    board = HERE.board
    for cards in ({ONE, TWO}, {TWO, THREE}, {THREE}):
        assert bind(reopened(), Hardware(board, frozenset(cards))) == HERE.fingerprint


def test_a_start_before_the_cards_are_there_forgets_none(reopened: Open) -> None:
    bind(reopened(), Hardware(cards=frozenset({ONE})))
    assert bind(reopened(), Hardware()) == Hardware(cards=frozenset({ONE})).fingerprint
    with pytest.raises(StoreError):
        bind(reopened(), Hardware(cards=frozenset({TWO})))


def test_with_doubt_it_starts_with_a_warning(reopened: Open, caplog: pytest.LogCaptureFixture) -> None:
    bind(reopened(), HERE)
    replaced = Hardware(HERE.board, frozenset({THREE}))
    with caplog.at_level(logging.WARNING):
        assert bind(reopened(), replaced) == HERE.fingerprint
    assert "may be a copy of b" in caplog.text
    assert THREE in caplog.text
    caplog.clear()
    assert bind(reopened(), replaced) == HERE.fingerprint
    assert caplog.text == "", "it is said once"


def test_nothing_to_go_by_is_no_machine(reopened: Open) -> None:
    assert bind(reopened(), Hardware()) == 0
    assert bind(reopened(), HERE) == HERE.fingerprint


def test_who_adopts_a_directory_learns_anew_and_keeps_what_was_decided_of_the_node(reopened: Open) -> None:
    store = reopened()
    bind(store, HERE)
    for record in (
        InitialisedRecord(0),
        VoteRecord(4, "a"),
        StateRecord(ClusterState(Stamp(4, 2), "a")),
        StandbyRecord(True),
        StagedRecord("00ff", (), b"text"),
        FenceRecord(1, "a", 7, 0, 4, "a is dead"),
    ):
        store.write(record)
    adopt(store, ELSEWHERE)
    kept = reopened().load()
    assert (kept.initialised, kept.epoch, kept.voted_for, kept.state) == (False, 0, "", ClusterState())
    assert (kept.fences, kept.staged, kept.standby) == ((), (), True)
    assert bind(reopened(), ELSEWHERE) == ELSEWHERE.fingerprint
    with pytest.raises(StoreError):
        bind(reopened(), HERE)


def test_a_whole_cluster_that_was_adopted_can_be_said_to_be_new(tmp_path: Path) -> None:
    initialise(tmp_path, "office", "b")
    with closing(StateStore(tmp_path, "office", "b")) as store:
        adopt(store, HERE)
    initialise(tmp_path, "office", "b")
    with closing(StateStore(tmp_path, "office", "b")) as store:
        assert store.load().initialised
