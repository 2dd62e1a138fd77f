"""When the window for hand-overs is open, by the local time of this machine."""

from __future__ import annotations

from collections.abc import Collection
from datetime import date, datetime, time, timedelta

from hamgr.config.model import DrillWindow


def open_since(window: DrillWindow, now: datetime) -> str:
    """The date on which it opened, which names it: an hour that comes twice is one window. "" while it is closed."""
    for day in (now.date(), now.date() - timedelta(days=1)):
        begin, end = _span(window, day)
        if day.weekday() in window.days and begin <= now < end:
            return day.isoformat()
    return ""


def next_opening(window: DrillWindow, now: datetime, done: Collection[str]) -> float:
    """Seconds since 1970 at which the first window opens that is not over, and not among `done`."""
    day = now.date() - timedelta(days=1)
    while day.weekday() not in window.days or day.isoformat() in done or _span(window, day)[1] <= now:
        day += timedelta(days=1)
    return _span(window, day)[0].timestamp()


def _span(window: DrillWindow, day: date) -> tuple[datetime, datetime]:
    midnight = datetime.combine(day, time())
    end = timedelta(days=window.end < window.begin, minutes=window.end)
    return midnight + timedelta(minutes=window.begin), midnight + end
