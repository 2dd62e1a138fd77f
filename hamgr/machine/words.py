"""The small words that many modules share: the states of a node in a status, counts, lists and times."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence

HEARD = ("online", "joining", "suspect")
"""States of another node that was heard just now."""

PRESENT = ("self", *HEARD)

OFF = ("fenced", "acknowledged")

GONE = ("left", *OFF)

LOST_ON_THE_WAY = re.compile(
    r"\S+ got the request, but is no longer coordinator|no answer (from [^;]+ )?in time|the coordinator was lost"
    r"|not every (member|node) [^;]* in time|no coordinator answered in time"
)
"""A node answers like this when it has passed a request on, and does not know the outcome itself."""

WAS_ON, WAS_OFF = "it was on before", "it was off already"
"""What a power switch has found when it fenced. `hamgr why` looks for these words."""

CAME_BACK, CLOCK_SET, EVENTS_DROPPED = JOURNAL_KINDS = "came-back", "clock-set", "events-dropped"
"""The kinds of events that only the journal has."""

_IN_A_SENTENCE = {
    "left": "has left the cluster",
    "unseen": "has not been heard yet",
    "acknowledged": "was acknowledged as off",
}


def in_state(subject: str, state: str) -> str:
    """As in "node a is dead" and "node a has left the cluster"."""
    return f"{subject} {_IN_A_SENTENCE.get(state, f'is {state}')}"


def different_keys(peer: str, node: str) -> tuple[str, str]:
    """How this warning begins when it is certain, and when it is a guess. `hamgr status` looks for these words."""
    return f"{peer} and {node} have different keys", f"{peer} and {node} may have different keys"


def counted(count: int, noun: str) -> str:
    """As in "1 vote" and "2 votes"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def first_few(things: Sequence[object], most: int, others: str = "more") -> str:
    """As in "a, b and 3 more"."""
    rest = f" and {len(things) - most} {others}" if len(things) > most else ""
    return ", ".join(map(str, things[:most])) + rest


def listed(things: Sequence[str], word: str = "and") -> str:
    """As in "a, b and c"."""
    return f" {word} ".join(filter(None, (", ".join(things[:-1]), *things[-1:])))


def about(seconds: float) -> str:
    """As in "40 seconds", "5 minutes" and "3 hours"."""
    for unit, length in (("day", 86400), ("hour", 3600), ("minute", 60)):
        if seconds >= 1.5 * length:
            return counted(round(seconds / length), unit)
    return counted(round(seconds), "second")


def lasting(seconds: float) -> str:
    """As in "40 ms", "1.2 s", "5 min 3 s" and "2 h 0 min"."""
    if seconds < 0.9995:
        return f"{seconds * 1000:.0f} ms"
    if seconds < 59.95:
        return f"{seconds:.1f} s"
    if seconds < 3599.5:
        return "{} min {} s".format(*divmod(round(seconds), 60))
    return "{} h {} min".format(*divmod(round(seconds / 60), 60)) if seconds < 2 * 86400 else about(seconds)


def clock_here(now: float) -> str:
    """For a message about a date, whose real cause may be the clock. now: seconds since 1970."""
    return f"this machine's clock says {utc_minute(now)}"


def local_time(at: float) -> str:
    """at: seconds since 1970."""
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at))


def utc_minute(at: float) -> str:
    """at: seconds since 1970."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(at))
