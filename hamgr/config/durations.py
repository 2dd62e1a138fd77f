"""Durations as administrators write them: "200ms", "1s", "2min", "1h", or a plain number of seconds.

A plain number means seconds, as in Heartbeat's ha.cf.
"""

from __future__ import annotations

import re

from hamgr.machine.text import plain

LONGEST = 365 * 86400.0
"""Seconds. Longer ones are typing mistakes."""

FORM = 'a duration such as "200ms", "1s", "2min", "1h" or a number of seconds'

_UNITS = {"ms": 0.001, "s": 1.0, "min": 60.0, "h": 3600.0, "": 1.0}
_DURATION = re.compile(r"([0-9]{1,12}(?:\.[0-9]{1,9})?) *(ms|s|min|h|)", re.ASCII)
_SPELLINGS = {
    **dict.fromkeys(("msec", "millisecond", "milliseconds"), "ms"),
    **dict.fromkeys(("sec", "secs", "second", "seconds"), "s"),
    **dict.fromkeys(("mins", "minute", "minutes"), "min"),
    **dict.fromkeys(("hour", "hours"), "h"),
}

_UNLIKELY = {
    **dict.fromkeys(("keepalive", "settle", "poll"), 20),
    **dict.fromkeys(("warntime", "deadtime"), 200),
    **dict.fromkeys(("initdead", "lease"), 1000),
    **dict.fromkeys(("failure_timeout", "fence_check_interval", "give_up", "min_interval"), 100_000),
}
"""From this number on, a value without a unit was probably meant as milliseconds."""

_ROUND_MILLISECONDS = 500
"""For the other keys: 500 and 20000 look like milliseconds, while 600 and 3600 look like seconds."""


def standard(text: str) -> str:
    """ "2 s" for "2 Seconds". A text in the standard spelling stays as it is."""
    if _DURATION.fullmatch(text.strip()):
        return text
    return re.sub("[a-z]+", lambda unit: _SPELLINGS.get(unit[0], unit[0]), plain(text).lower())


def doubt(key: str, value: object) -> str:
    """A question about a valid duration that has no unit and is too long for its key; "" for any other."""
    if isinstance(value, str) and any(sign.isalpha() for sign in value):
        return ""
    seconds = parse(value)
    unlikely = seconds >= _UNLIKELY[key] if key in _UNLIKELY else seconds and not seconds % _ROUND_MILLISECONDS
    if not unlikely:
        return ""
    number = f"{seconds:.10g}"
    minutes = f" ({seconds / 60:.0f} minutes)" if seconds >= 120 else ""
    return (
        f'{number} has no unit, so it means {number} seconds{minutes}. Did you mean "{number}ms"? '
        f'If not, write "{number}s"'
    )


def parse(value: object) -> float:
    """The duration in seconds. Raises ValueError when `value` isn't one."""
    if isinstance(value, bool) or not isinstance(value, (int, float, str)):
        raise ValueError(FORM)
    if isinstance(value, str):
        match = _DURATION.fullmatch(standard(value).strip())
        if match is None:
            raise ValueError(FORM)
        number, unit = match.groups()
        # Divided rather than multiplied for ms: 200 * 0.001 is 0.2 only by luck of rounding.
        seconds = float(number) / 1000 if unit == "ms" else float(number) * _UNITS[unit]
    elif not 0 <= value <= LONGEST:  # NaN fails this comparison too
        raise ValueError(FORM)
    else:
        seconds = float(value)
    if seconds > LONGEST:
        raise ValueError(f"a duration up to {show(LONGEST)}")
    return seconds


def show(seconds: float) -> str:
    """The shortest way to write a duration: 0.2 -> "200ms", 90 -> "90s", 120 -> "2min"."""
    if seconds and seconds < 1:
        return f"{seconds * 1000:.10g}ms"
    for unit, length in (("h", 3600), ("min", 60)):
        if seconds and seconds % length == 0:
            return f"{seconds / length:.10g}{unit}"
    return f"{seconds:.10g}s"
