"""When hundreds of groups are reported and decided on together."""

from __future__ import annotations

from hamgr.core.local.batching import LEAST, MANY, PAUSE, Rounds


def test_with_few_groups_nothing_waits() -> None:
    rounds = Rounds(MANY)
    rounds.begun(5.0)
    rounds.make_way(5.0)
    assert rounds.may_begin(5.0)
    assert rounds.due == float("inf")


def test_with_many_there_is_a_pause_after_each_round_that_grows_with_them() -> None:
    rounds = Rounds(500)
    assert rounds.may_begin(5.0)
    rounds.begun(5.0)
    assert not rounds.may_begin(5.0)
    assert rounds.due == 5.0 + 500 * PAUSE
    assert rounds.may_begin(rounds.due)
    assert rounds.due == float("inf"), "nothing waits"


def test_what_must_go_first_puts_a_round_off_and_not_away() -> None:
    rounds = Rounds(500)
    rounds.make_way(5.0)
    assert not rounds.may_begin(5.0)
    assert rounds.due == 5.0 + LEAST
