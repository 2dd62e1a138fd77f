"""The times of ha.cf, with Heartbeat's defaults."""

from __future__ import annotations

from hamgr.config.durations import parse, show
from hamgr.config.linuxha import values
from hamgr.config.linuxha.draft import nowhere
from hamgr.config.linuxha.lines import Line
from hamgr.config.linuxha.reading import Reading
from hamgr.core.cluster import MIN_DURATION

KEEPALIVE, DEADTIME = 1.0, 30.0
"""Seconds: Heartbeat's own defaults."""

_UNLIKELY = {"keepalive": 100, "warntime": 500, "deadtime": 500, "deadping": 500, "initdead": 5000}
"""From here up, a number without a unit was probably meant as milliseconds."""


def take(reading: Reading, line: Line) -> None:
    """Raises ValueError with what is allowed."""
    found = values.seconds(line.rest)
    if found < MIN_DURATION and line.word != "warntime":
        raise ValueError("a time from 10ms up")
    if line.rest.isdecimal() and found >= _UNLIKELY[line.word]:
        reading.note(line, f"this means {line.rest} seconds. Did you mean {line.rest}ms? If not, write {line.rest}s")
    reading.times[line.word] = (found, line)


def put(reading: Reading) -> None:
    times = reading.times
    default = nowhere(reading.directory / "ha.cf", "default")
    keepalive = times.get("keepalive", (KEEPALIVE, default))
    deadtime = times.get("deadtime", (DEADTIME, default))
    warntime = times.get("warntime", (deadtime[0] / 2, deadtime[1]))
    initdead = times.get("initdead", (2 * deadtime[0], deadtime[1]))
    found = {"keepalive": keepalive, "warntime": warntime, "deadtime": deadtime, "initdead": initdead}
    for name, (seconds, line) in found.items():
        reading.draft.put(line, "timing", name, value=show(seconds))


def drop_useless_warntime(reading: Reading) -> None:
    """Heartbeat accepts any warntime. For the finished tables: hamgr.toml may have changed the other times."""
    timing, line = reading.draft.tables["timing"], reading.draft.origins["timing.warntime"]
    try:
        keepalive, warntime, deadtime = (parse(timing[name]) for name in ("keepalive", "warntime", "deadtime"))
    except (ValueError, TypeError):
        return  # a mistake in hamgr.toml, which the tables' reader reports
    if keepalive < warntime < deadtime or keepalive >= deadtime or line.file.name != "ha.cf":
        return
    del timing["warntime"]
    if line.word == "warntime":
        between = f"keepalive ({show(keepalive)}) and deadtime ({show(deadtime)})"
        reading.note(line, f"ignored: {show(warntime)} is not between {between}. hamgr uses its default warntime")
