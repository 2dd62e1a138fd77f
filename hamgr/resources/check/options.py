"""The options that every health check has: `fall` and `rise`."""

from __future__ import annotations

from hamgr.resources.resource import Option

FALL, RISE = 2, 1
"""So many bad answers in a row say that a service does not work, and so many good ones that it works again."""

MOST_TURNS = 100


def _check_turns(value: int) -> str:
    return "" if 1 <= value <= MOST_TURNS else f"1 to {MOST_TURNS}"


TURNS = (
    Option("fall", int, default=FALL, check=_check_turns),
    Option("rise", int, default=RISE, check=_check_turns),
)
