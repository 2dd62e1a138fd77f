"""Which life of a node has its slot on the disk."""

from __future__ import annotations

from hamgr.core.tiebreak.slots import SlotWatch, Turn

DEADTIME = 4.0


def test_a_new_life_takes_a_slot_in_which_nothing_moves_for_a_deadtime() -> None:
    watch = SlotWatch(2)
    assert watch.turn(10.0, 1, 7, DEADTIME) is Turn.WAIT
    assert watch.until == 14.0
    assert watch.turn(13.9, 1, 7, DEADTIME) is Turn.WAIT
    assert watch.turn(14.0, 1, 7, DEADTIME) is Turn.CLAIM


def test_an_empty_slot_is_claimed_at_once() -> None:
    assert SlotWatch(2).turn(10.0, 0, 0, DEADTIME) is Turn.CLAIM


def test_of_two_that_claim_at_the_same_moment_the_later_one_writes() -> None:
    first, second = SlotWatch(2), SlotWatch(3)
    assert first.turn(10.0, 0, 0, DEADTIME) is Turn.CLAIM
    assert second.turn(10.0, 0, 0, DEADTIME) is Turn.CLAIM
    assert second.turn(10.5, 3, 1, DEADTIME) is Turn.WAIT
    assert first.turn(11.0, 3, 1, DEADTIME) is Turn.WAIT
    assert second.turn(11.0, 3, 1, DEADTIME) is Turn.WRITE
    assert first.turn(15.0, 3, 2, DEADTIME) is Turn.YIELD


def test_a_life_that_goes_on_writing_keeps_its_slot() -> None:
    watch = SlotWatch(2)
    turns = [watch.turn(10.0 + beat, 1, beat, DEADTIME) for beat in range(8)]
    assert turns == [Turn.WAIT] * 4 + [Turn.YIELD] * 4


def test_a_life_that_found_its_own_claim_writes() -> None:
    assert SlotWatch(2).turn(10.0, 2, 5, DEADTIME) is Turn.WRITE
