"""The small words that many modules share: the states of a node in a status, counts, lists and times."""

from __future__ import annotations

import time
from collections.abc import Sequence

HEARD = ("online", "joining", "suspect")
"""States of another node that was heard just now."""

PRESENT = ("self", *HEARD)

OFF = ("fenced", "acknowledged")

GONE = ("left", *OFF)


def counted(count: int, noun: str) -> str:
    """As in "1 vote" and "2 votes"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def first_few(things: Sequence[object], most: int, others: str = "more") -> str:
    """As in "a, b and 3 more"."""
    rest = f" and {len(things) - most} {others}" if len(things) > most else ""
    return ", ".join(map(str, things[:most])) + rest


def local_time(at: float) -> str:
    """at: seconds since 1970."""
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at))


def utc_minute(at: float) -> str:
    """at: seconds since 1970."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(at))
