"""The words for a time in the past, as `hamgr audit`, `hamgr events` and `hamgr why` take them."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import datetime, timedelta

from hamgr.cli.invocation import WrongUsage

ALLOWED = 'an age such as 30min, 2h or 7d, or a time such as 03:14, yesterday, "yesterday 03:14" or "2026-03-01 14:30"'

_UNITS = {"s": 1, "m": 60, "min": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
_DAYS_AGO = {"today": 0, "yesterday": 1}
_AGE = re.compile(r"([0-9]{1,6}) ?(s|m|min|h|d|w)(?: ago)?")
_OF_A_DAY = re.compile(r"(today|yesterday|\d{4}-\d\d-\d\d)?(?:(?:^| )(\d\d?):(\d\d)(?::(\d\d))?)?")


def moment(text: str, now: float) -> float:
    """Seconds since 1970. Never 0, which means no limit."""
    if (found := span(text, now)) is None:
        raise WrongUsage(f"found {text!r}, allowed {ALLOWED}")
    return max(1, found[0])


def span(text: str, now: float) -> tuple[float, float] | None:
    """The begin and the end of what the words mean: a day, a minute or a second. None if they are no time."""
    words = " ".join(text.lower().split())
    if age := _AGE.fullmatch(words):
        at = now - int(age[1]) * _UNITS[age[2]]
        return at, at
    with suppress(ValueError, OverflowError):
        if words and (found := _OF_A_DAY.fullmatch(words)):
            return _of_a_day(found, datetime.fromtimestamp(now))
        at = datetime.fromisoformat(words.upper()).timestamp()
        return at, at + 1
    return None


def _of_a_day(found: re.Match[str], now: datetime) -> tuple[float, float]:
    """A time without a day is the last one that has come."""
    day, hour, minute, second = found.groups()
    date = now - timedelta(_DAYS_AGO.get(day, 0)) if day in (None, *_DAYS_AGO) else datetime.fromisoformat(day)
    at = date.replace(hour=int(hour or 0), minute=int(minute or 0), second=int(second or 0), microsecond=0)
    if not day and at > now:
        at -= timedelta(1)
    length = timedelta(seconds=1) if second else timedelta(minutes=1) if hour else timedelta(1)
    return at.timestamp(), (at + length).timestamp()
