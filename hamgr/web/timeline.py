"""The last hour of one cluster: its events, and the states that each group and node went through."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from typing import NamedTuple

from hamgr.client import Event

HOUR = 3600.0
MOST_EVENTS = 500
MOST_SPANS = 50
"""Of one lane."""

GAP = "no data"

Lane = tuple[str, str]
"""As in ("group", "web") and ("node", "a")."""


class Span(NamedTuple):
    """A state, which lasts until the next span of its lane begins. start: seconds since 1970."""

    start: float
    text: str
    tone: str
    why: tuple[str, ...] = ()


def _explains_better(lane: Lane, now: Span, kept: Span) -> bool:
    """An outage keeps its fullest reasons, which say why it lasted. Any other state keeps those of its beginning."""
    if now.tone == "bad":
        return sum(map(len, now.why)) > sum(map(len, kept.why))
    return lane[0] == "group" and not kept.why  # a follower learns a group's reasons a little later


class Timeline:
    def __init__(self) -> None:
        self.lanes: dict[Lane, deque[Span]] = {}
        self._events: dict[tuple[float, str, int], Event] = {}

    def add_event(self, event: Event) -> None:
        """A node repeats its past events on each new connection."""
        self._events[event.time, event.reporter, event.number] = event
        if len(self._events) > MOST_EVENTS:
            del self._events[min(self._events)]

    def events(self, now: float) -> list[Event]:
        """The newest first."""
        return [self._events[key] for key in sorted(self._events, reverse=True) if key[0] > now - HOUR]

    def record(self, states: Mapping[Lane, Span]) -> None:
        """states: of all lanes that exist now."""
        self.lanes = {lane: self.lanes.get(lane) or deque([span], MOST_SPANS) for lane, span in states.items()}
        for lane, span in states.items():
            spans = self.lanes[lane]
            if spans[-1].text != span.text:
                spans.append(span)
            elif _explains_better(lane, span, spans[-1]):
                spans[-1] = spans[-1]._replace(why=span.why)
            while len(spans) > 1 and spans[1].start < span.start - HOUR:
                spans.popleft()

    def record_gap(self, since: float, problem: str) -> None:
        self.record(dict.fromkeys(self.lanes, Span(since, GAP, "idle", (problem,))))
