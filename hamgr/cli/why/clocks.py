"""Times as a story shows them, and what it says of clocks that were wrong."""

from __future__ import annotations

import time
from collections.abc import Iterable

from hamgr.client import Event
from hamgr.machine.words import lasting, local_time


def day_of(at: float) -> str:
    return time.strftime("%Y-%m-%d", time.localtime(at))


def time_of(at: float) -> str:
    """As in 03:14:07.250."""
    milliseconds = int(at * 1000)
    return f"{local_time(milliseconds // 1000)[-8:]}.{milliseconds % 1000:03d}"


def when(at: float, now: float) -> str:
    """As in "at 03:14:07", with the day unless it is today."""
    clock = f"at {local_time(at)[-8:]}"
    return clock if day_of(at) == day_of(now) else f"on {day_of(at)} {clock}"


def ahead(event: Event) -> float:
    """Seconds by which its reporter's clock was ahead of the clock of the node that answers."""
    return float(event.facts.get("clock_ahead", 0))


def aheads(events: Iterable[Event], at: float) -> dict[str, float]:
    """How far each node's clock was ahead at that time, by its nearest event."""
    return {event.reporter: ahead(event) for event in sorted(events, key=lambda event: -abs(event.time - at))}


def clock_notes(events: Iterable[Event]) -> list[str]:
    off = {event.reporter: ahead(event) for event in events if ahead(event)}
    return [
        f"The clock of {node} was {lasting(abs(by))} {'ahead of' if by > 0 else 'behind'} the clock of the node that"
        f" answers. The times here are corrected; those in the log of {node} are not."
        for node, by in off.items()
    ]
