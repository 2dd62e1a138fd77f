"""Who speaks with our name, and when the operators hear of it."""

from __future__ import annotations

from hamgr.links.codec import RejectReason
from hamgr.links.duplicate_node import OVER, SURELY, TOLD_AGAIN, Doubles

WHERE = "10.0.0.9:5405"


class Watched:
    def __init__(self) -> None:
        self.now = 100.0
        self.told: list[str] = []
        self.doubles = Doubles("b", self.told.append, lambda: self.now)

    def hear(self, after: float, reason: RejectReason = RejectReason.OTHER_LIFE) -> None:
        self.now += after
        self.doubles.rejected("ha", reason, WHERE)


def test_a_machine_that_goes_on_speaking_with_our_name_is_told_with_its_address() -> None:
    watched = Watched()
    watched.hear(0)
    assert watched.told == [], "our last life's last words may have been under way"
    watched.hear(SURELY)
    (told,) = watched.told
    assert "another machine speaks as b, too: link ha hears it from 10.0.0.9:5405" in told
    assert watched.doubles.warnings() == (told,)


def test_it_is_told_again_after_a_while_and_over_with_its_silence() -> None:
    watched = Watched()
    for _ in range(int(TOLD_AGAIN) + 2):
        watched.hear(1)
    assert len(watched.told) == 2
    watched.now += OVER
    assert watched.doubles.warnings() == ()


def test_our_own_frames_that_come_back_are_nobody_else() -> None:
    watched = Watched()
    for _ in range(5):
        watched.hear(1, RejectReason.REFLECTED)
    assert watched.told == []
    assert watched.doubles.of("ha").rejected == {RejectReason.REFLECTED: 5}


def test_what_the_arbiter_hears_is_told_at_once() -> None:
    watched = Watched()
    watched.doubles.reported("10.0.9.5:1234")
    assert "the arbiter hears it from 10.0.9.5:1234" in watched.told[0]
