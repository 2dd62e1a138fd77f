"""The past events of a cluster, put together from the pages in which a node sends them."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.client.values import Event, event_from_proto
from hamgr.v1 import admin_pb2 as pb


@dataclass(frozen=True, slots=True)
class Journal:
    """events: oldest first, by the clock of the node that answers. earlier: so many more match. problem: why some may
    be missing."""

    events: list[Event]
    earlier: int
    problem: str


class Pages:
    """Goes back in time. Each page ends where the one before began, because two events may have the same time."""

    def __init__(self, wanted: pb.EventsRequest) -> None:
        self._wanted = wanted
        self._newest_first: list[Event] = []
        self._earlier, self._problem, self._done = 0, "", False

    def next_request(self) -> pb.EventsRequest | None:
        if self._done:
            return None
        request = pb.EventsRequest()
        request.CopyFrom(self._wanted)
        if self._newest_first:
            request.until = self._newest_first[-1].time
            request.last = request.last and request.last - len(self._newest_first) + len(self._at_the_edge())
        return request

    def take(self, page: pb.EventRecord) -> None:
        known = self._at_the_edge()
        new = [event for event in map(event_from_proto, reversed(page.events)) if event not in known]
        self._newest_first += new
        self._earlier, self._problem = page.earlier, page.problem or self._problem
        self._done = not (page.earlier and new) or 0 < self._wanted.last <= len(self._newest_first)

    def journal(self) -> Journal:
        return Journal(self._newest_first[::-1], self._earlier, self._problem)

    def _at_the_edge(self) -> list[Event]:
        last = self._newest_first[-100:]
        return [event for event in last if event.time == last[-1].time]
