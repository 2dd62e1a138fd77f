"""Two lives speak as one node: which one is heard, and for how long the other waits."""

from __future__ import annotations

from hamgr.core.tiebreak.seats import Seats

ORIGINAL, COPY, RESTARTED = 7, 8, 9
DEADTIME = 1.0


class Node:
    """The seat of node b, with the cluster state naming ORIGINAL as the member unless told otherwise."""

    def __init__(self, member: int = ORIGINAL, born: float = -10.0) -> None:
        self.seats = Seats(born)
        self.member = member

    def says(self, now: float, life: int) -> bool:
        return self.seats.takes(now, "b", life, f"host{life}", DEADTIME, self.member)

    def speak(self, since: float, until: float, *lives: int) -> list[int]:
        """Each says something each tenth of a second; returns who is heard at the end."""
        heard: list[int] = []
        for tenth in range(round(since * 10), round(until * 10)):
            heard = [life for life in lives if self.says(tenth / 10, life)]
        return heard


def test_a_copy_is_not_heard_while_the_original_speaks_and_both_are_told_of_the_other() -> None:
    node = Node()
    assert node.speak(0, 3, ORIGINAL, COPY) == [ORIGINAL]
    assert node.seats.double(3, "b", ORIGINAL) == "host8"
    assert node.seats.double(3, "b", COPY) == "host7"


def test_a_restarted_daemon_is_heard_at_once_when_the_stream_of_its_former_life_has_ended() -> None:
    node = Node()
    node.speak(0, 1, ORIGINAL)
    node.seats.left("b", ORIGINAL)
    assert node.says(1.01, RESTARTED)
    assert node.seats.double(1.01, "b", RESTARTED) == ""


def test_a_machine_that_lost_its_power_is_heard_when_its_former_life_was_silent_for_a_deadtime() -> None:
    node = Node()
    node.speak(0, 1, ORIGINAL)
    assert not node.says(1.5, RESTARTED)
    assert node.says(0.9 + DEADTIME, RESTARTED)


def test_a_short_break_of_the_originals_stream_gives_the_copy_nothing() -> None:
    node = Node()
    node.speak(0, 3, ORIGINAL, COPY)
    node.seats.left("b", ORIGINAL)
    assert not node.says(3, COPY)
    assert node.says(3.1, ORIGINAL)


def test_the_member_gets_its_seat_back_from_a_copy_that_came_in_a_break() -> None:
    node = Node()
    node.speak(0, 1, ORIGINAL)
    node.seats.left("b", ORIGINAL)
    assert node.says(1, COPY)
    assert node.speak(1.1, 2, ORIGINAL, COPY) == [COPY], "what comes late may be its last words"
    assert node.speak(2, 3, ORIGINAL, COPY) == [ORIGINAL]


def test_an_arbiter_that_starts_waits_for_the_member_before_it_hears_another_life() -> None:
    node = Node(born=0.0)
    assert not node.says(0.1, COPY)
    assert node.says(0.2, ORIGINAL)
    assert not node.says(0.3, COPY)
    alone = Node(born=0.0)
    assert not alone.says(0.1, RESTARTED)
    assert alone.says(DEADTIME, RESTARTED)


def test_without_a_member_the_first_one_stays() -> None:
    node = Node(member=0, born=0.0)
    assert node.speak(0, 3, COPY, ORIGINAL) == [COPY]
