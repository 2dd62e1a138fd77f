"""The time line keeps one hour, in bounded memory."""

from __future__ import annotations

from hamgr.client import Event
from hamgr.web.timeline import HOUR, MOST_EVENTS, MOST_SPANS, Span, Timeline

WEB = ("group", "web")


def lane_after(*spans: Span) -> list[Span]:
    timeline = Timeline()
    for span in spans:
        timeline.record({WEB: span})
    return list(timeline.lanes[WEB])


def test_a_state_stays_until_an_hour_after_its_end() -> None:
    on_a, on_b = Span(0, "on a", "good"), Span(10, "on b", "good")
    assert lane_after(on_a, on_b, on_b._replace(start=HOUR + 9)) == [on_a, on_b]
    assert lane_after(on_a, on_b, on_b._replace(start=HOUR + 11)) == [on_b]


def test_a_state_keeps_its_first_reason_and_an_outage_its_fullest() -> None:
    for tone, kept in (("good", "first"), ("bad", "fullest")):
        spans = [Span(at, "state", tone, why) for at, why in enumerate([(), ("first",), ("fullest",), ("last",)])]
        assert lane_after(*spans) == [Span(0, "state", tone, (kept,))]


def test_a_group_that_flaps_does_not_fill_the_memory() -> None:
    assert len(lane_after(*(Span(at, str(at % 2), "good") for at in range(1000)))) == MOST_SPANS


def test_repeated_events_count_once_and_the_newest_stay() -> None:
    timeline = Timeline()
    events = [Event(at, at, at, "a", "view", "", "", "", "", {}) for at in range(MOST_EVENTS + 5)]
    for event in [*events, *events[:20]]:
        timeline.add_event(event)
    assert timeline.events(now=1000) == events[:4:-1]
    assert timeline.events(now=HOUR + events[-2].time) == events[-1:]
