"""Whom a node believes when two machines speak as one other node."""

from __future__ import annotations

import pytest

from hamgr.core.cluster import Timing
from hamgr.core.cluster_state import RosterEntry, Standing
from hamgr.core.messages import Echo, Heartbeat, microseconds
from hamgr.core.peers.identity import Life, Succession, succession
from hamgr.core.peers.membership import Change, Membership

TIMING = Timing(keepalive=0.2, warntime=0.5, deadtime=1.0, initdead=5.0, lease=3.0)
ME, MY_LIFE = "a", 100
NOBODY = RosterEntry("b")


def member(life: int, machine: int) -> RosterEntry:
    return RosterEntry("b", life, Standing.MEMBER, 0, machine)


@pytest.mark.parametrize(
    ("known", "new", "record", "state", "expected"),
    [
        pytest.param((7, 1), (8, 1), member(7, 1), "silent", Succession.TAKEN, id="a machine has booted"),
        pytest.param((7, 1), (8, 1), member(7, 1), "speaks", Succession.WAITS, id="a snapshot beside the original"),
        pytest.param((7, 0), (8, 1), member(7, 0), "silent", Succession.TAKEN, id="a released node was upgraded"),
        pytest.param((7, 1), (8, 2), member(7, 1), "silent", Succession.REFUSED, id="the original is silent, not off"),
        pytest.param((7, 1), (8, 2), member(7, 1), "off", Succession.TAKEN, id="new hardware after it was fenced"),
        pytest.param(
            (0, 0), (8, 2), member(7, 1), "silent", Succession.REFUSED, id="we started, and hear the copy first"
        ),
        pytest.param((0, 0), (8, 2), NOBODY, "silent", Succession.TAKEN, id="nobody was there before"),
        pytest.param((8, 2), (7, 1), member(7, 1), "speaks", Succession.TAKEN, id="the cluster names the other one"),
        pytest.param((7, 1), (8, 2), member(8, 2), "speaks", Succession.TAKEN, id="it was admitted while we were away"),
    ],
)
def test_who_speaks_for_a_node(
    known: tuple[int, int], new: tuple[int, int], record: RosterEntry, state: str, expected: Succession
) -> None:
    found = succession(Life(*new), Life(*known), record, state == "off", state != "speaks", False)
    assert found is expected


def test_who_spoke_beside_the_original_does_not_follow_it_before_a_human_says_so() -> None:
    """The original is fenced for another reason, boots, and finds that the copy has its place: that must not be."""
    new, known = Life(8, 2), Life(7, 1)
    fenced = RosterEntry("b", 7, Standing.FENCED)
    acknowledged = RosterEntry("b", 7, Standing.ACKNOWLEDGED)
    assert succession(new, known, fenced, True, True, True) is Succession.REFUSED
    assert succession(new, known, acknowledged, True, True, True) is Succession.TAKEN


class Others:
    """The machines that speak as b, each with its own clock, and what a makes of them."""

    def __init__(self) -> None:
        self.membership = Membership(ME, MY_LIFE, {"b": ("ha",)}, TIMING)
        self.changes: list[Change] = []
        self.now = 10.0

    def speak(self, seconds: float, *lives: tuple[int, int, float], hear: bool = True) -> None:
        """lives: incarnation, machine, offset of the clock."""
        end = self.now + seconds
        while self.now < end:
            self.now = round(self.now + TIMING.keepalive, 3)
            for life, machine, offset in lives:
                echoes = (Echo(ME, MY_LIFE, microseconds(self.now - 0.05)),) if hear or life == 7 else ()
                beat = Heartbeat(microseconds(self.now + offset), 1, echoes=echoes, machine=machine)
                self.changes += [one.change for one in self.membership.heartbeat(self.now, "ha", "b", life, beat)]
            self.changes += [one.change for one in self.membership.expire(self.now)]

    @property
    def known(self) -> int:
        return self.membership.peers["b"].incarnation


def test_a_daemon_that_starts_anew_is_taken_in_at_once() -> None:
    others = Others()
    others.speak(1.0, (7, 0, 40.0))
    others.speak(2 * TIMING.keepalive, (8, 0, 40.0))
    assert others.known == 8
    assert Change.RESTARTED in others.changes


def test_a_machine_that_boots_within_deadtime_is_taken_in_when_its_last_life_is_silent() -> None:
    others = Others()
    others.speak(1.0, (7, 1, 40.0))
    others.speak(0.4, (8, 1, -9.0))
    assert others.known == 7
    others.speak(0.2, (8, 1, -9.0))
    assert others.known == 8
    assert Change.DEAD not in others.changes, "it would be fenced"


def test_a_snapshot_beside_the_original_is_refused_and_told_of_once_and_nothing_said_by_either_counts() -> None:
    others = Others()
    others.speak(1.0, (7, 1, 40.0))
    others.speak(3.0, (7, 1, 40.0), (8, 1, -9.0))
    assert others.known == 7
    assert others.changes.count(Change.DOUBLE) == 1
    assert others.membership.unsure(others.now, "b")
    others.speak(TIMING.deadtime + 0.2, (7, 1, 40.0))
    assert not others.membership.unsure(others.now, "b"), "somebody has switched the copy off"


def test_a_copy_on_other_hardware_does_not_make_the_original_unsure() -> None:
    others = Others()
    others.speak(1.0, (7, 1, 40.0))
    others.speak(1.0, (7, 1, 40.0), (8, 2, -9.0))
    assert others.changes.count(Change.DOUBLE) == 1
    assert not others.membership.unsure(others.now, "b")


def test_a_copy_that_hears_nobody_is_told_of_too() -> None:
    others = Others()
    others.speak(1.0, (7, 1, 40.0))
    others.speak(5.0, (7, 1, 40.0), (8, 2, -9.0), hear=False)
    assert others.changes.count(Change.DOUBLE) == 1
