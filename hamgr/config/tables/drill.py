"""`[drill]`: when the proofs of `hamgr drill` run, and which files they look at."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Any

from hamgr.config import durations
from hamgr.config.model import DrillConfig, DrillGroupConfig, DrillWindow
from hamgr.config.problems import describe
from hamgr.config.proofs import ARBITER, LINKS, RESERVE
from hamgr.config.table import Table, either
from hamgr.core.cluster import GroupSpec
from hamgr.machine.text import plain

SHORTEST_INTERVAL = 1.0
LONGEST_WAIT = 3600.0
"""Seconds of `link_time` and `stay`: `hamgr drill run` waits for them."""

MOST_PATHS = 200
"""Of one list."""

DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
WINDOW = 'days and local times, such as "sun 03:00-04:00", "mon-fri 22:00-02:00" or "sat,sun 05:00-06:00"'

_TIME = r"([01]?\d|2[0-3]):([0-5]\d)"
_WINDOW = re.compile(rf"([a-z,\- ]*?) *{_TIME} *- *{_TIME}", re.ASCII)
_SKIPPABLE = (RESERVE, LINKS, ARBITER)


def read(root: Table, groups: Sequence[GroupSpec]) -> DrillConfig:
    """Notes every mistake."""
    table, usual = root.table("drill"), DrillConfig()
    found = DrillConfig(
        interval=table.duration("interval", usual.interval, 0.0),
        start_delay=table.duration("start_delay", usual.start_delay, 0.0),
        skip=_skip(table),
        link_time=_wait(table, "link_time", usual.link_time, 1.0),
        window=table.take("window", usual.window, window),
        stay=_wait(table, "stay", usual.stay, 0.0),
        groups={name: _group(one, name, groups) for name, one in table.tables("group").items()},
    )
    if 0 < found.interval < SHORTEST_INTERVAL:
        table.wrong("interval", f"{SHORTEST_INTERVAL:g} s or more, or 0 for never")
    if moved := [name for name, group in found.groups.items() if group.handover]:
        if "window" not in table.values:
            table.wrong("window", f"the time for the hand-over of {moved[0]}: {WINDOW}")
    elif found.window is not None:
        table.wrong("window", "this key only with handover = true in a table [drill.group.NAME]")
    table.finish()
    return found


def window(value: object) -> DrillWindow:
    """Without days, it is open every day. Raises ValueError with what is allowed."""
    match = _WINDOW.fullmatch(plain(value).strip().lower()) if isinstance(value, str) else None
    if match is None:
        raise ValueError(WINDOW)
    begin, end = (int(match[at]) * 60 + int(match[at + 1]) for at in (2, 4))
    if begin == end:
        raise ValueError(WINDOW)
    days: set[int] = set()
    for span in re.sub(" *- *", "-", match[1]).replace(",", " ").split() or ["mon-sun"]:
        first, dash, last = span.partition("-")
        start = _day(first)
        days.update((start + more) % 7 for more in range((_day(last if dash else first) - start) % 7 + 1))
    return DrillWindow(frozenset(days), begin, end)


def _day(word: str) -> int:
    for number, day in enumerate(DAYS):
        if word.startswith(day[:3]) and f"{day}s".startswith(word):
            return number
    raise ValueError(WINDOW)


def _wait(table: Table, key: str, default: float, low: float) -> float:
    seconds = table.duration(key, default, low)
    if seconds > LONGEST_WAIT:
        table.wrong(key, f"a duration up to {durations.show(LONGEST_WAIT)}")
    return seconds


def _skip(table: Table) -> frozenset[str]:
    allowed = f"an array of {either(_SKIPPABLE)} (cluster.fence_check_interval = 0 skips the fence devices)"
    table.respell("skip", _SKIPPABLE)
    found = frozenset(table.texts("skip", (), allowed))
    if not found.issubset(_SKIPPABLE):
        table.wrong("skip", allowed)
    return found


def _group(table: Table, name: str, groups: Sequence[GroupSpec]) -> DrillGroupConfig:
    found = DrillGroupConfig(
        files=_paths(table, "files", patterns=False),
        exclude=_paths(table, "exclude", patterns=True),
        fresh=_fresh(table),
        handover=table.flag("handover", False),
    )
    table.finish()
    spec = next((group for group in groups if group.name == name), None)
    if spec is None:
        names = [group.name for group in groups]
        allowed = f"the name of a group: {either(names) or 'there is none'}{table.mistakes.meant(name, names)}"
        table.mistakes.note(table.path, describe(name), allowed)
    elif found.handover and spec.together_with:
        table.wrong("handover", f"this key for {spec.together_with[0]}, with which {name} moves")
    elif found.handover and len(spec.nodes) == 1:
        table.wrong("handover", "this key only for a group with two nodes or more")
    return found


def _paths(table: Table, key: str, *, patterns: bool) -> tuple[str, ...]:
    forms = 'absolute paths or patterns, such as "*.bak"' if patterns else 'absolute paths without "*"'
    allowed = f"an array of up to {MOST_PATHS} {forms}"
    found = table.texts(key, (), allowed)

    def fits(path: str) -> bool:
        return path.isprintable() and (path.startswith(("/", "*")) if patterns else _is_path(path))

    if len(found) > MOST_PATHS or not all(map(fits, found)):
        table.wrong(key, allowed)
    return tuple(map(os.path.normpath, found))


def _fresh(table: Table) -> dict[str, float]:
    allowed = f'a table of up to {MOST_PATHS} absolute paths, each with its greatest age: {{ "/srv/synced" = "15min" }}'

    def convert(value: Any) -> dict[str, float]:
        if not isinstance(value, dict) or len(value) > MOST_PATHS or not all(map(_is_path, value)):
            raise ValueError(allowed)
        ages = {os.path.normpath(path): durations.parse(age) for path, age in value.items()}
        if not all(ages.values()):
            raise ValueError("ages above 0")
        return ages

    nothing: dict[str, float] = {}
    return table.take("fresh", nothing, convert)


def _is_path(path: str) -> bool:
    return path.startswith("/") and path.isprintable() and "*" not in path
