"""An event as the journal keeps it, and the answer that is made of such rows."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

from google.protobuf.message import DecodeError

from hamgr.v1 import admin_pb2 as pb

PAGE = 2000
"""Events in one answer. With `intake.LONGEST_EVENT` that is half of what gRPC allows by default."""

CLOCK_TOLD = 0.5
"""Seconds by which a reporter's clock must differ before its events say so."""


class Stream(NamedTuple):
    """The events of one life of one daemon."""

    reporter: str
    life: int


class Row(NamedTuple):
    """time: by this node's clock. data: the `Event` as its reporter told it, with the reporter's time."""

    stream: Stream
    number: int
    time: float
    kind: str
    node: str
    group: str
    data: bytes

    @property
    def key(self) -> tuple[Stream, int]:
        return self.stream, self.number

    def matches(self, wanted: pb.EventsRequest) -> bool:
        """`store.Store.search` asks the same in SQL."""
        group = self.group.lower()
        return (
            wanted.since <= self.time <= (wanted.until or self.time)
            and (wanted.group.lower() in ("", group) or (wanted.with_cluster and not group))
            and wanted.node.lower() in ("", self.node.lower(), self.stream.reporter.lower())
            and (not wanted.kinds or self.kind in wanted.kinds)
        )


def row_of(event: pb.Event, life: int, time: float) -> Row:
    stream = Stream(event.reporter, life)
    return Row(stream, event.number, time, event.kind, event.node, event.group, event.SerializeToString())


def page_size(wanted: pb.EventsRequest) -> int:
    return min(wanted.last or PAGE, PAGE)


def shown(rows: Iterable[Row]) -> list[pb.Event]:
    """With the times of this node's clock. A damaged row is left out."""
    events = []
    for row in rows:
        with suppress(DecodeError, TypeError):
            event = pb.Event.FromString(row.data)
            if abs(ahead := event.time - row.time) >= CLOCK_TOLD:
                event.facts["clock_ahead"] = f"{ahead:.3f}"
            event.time = row.time
            events.append(event)
    return events
