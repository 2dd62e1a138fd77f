"""How long systemd gives a unit to start and to stop: hamgrd waits as long, since a stop that it gives up costs a
machine its power.

Units are asked for while the file is read, all at once, and for a moment only: a daemon that starts anew is waited for.
"""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection, Iterable, Mapping
from typing import Final

PATIENCE = 1.0
"""Seconds for all units together. While systemd reads its files again it answers nobody."""

GRACE = 10.0
"""Seconds beyond systemd's own time-outs: it kills what did not end, and tells of it."""

LONGEST = 900.0
"""Seconds for a unit that systemd would wait for for ever."""

DEFAULT: Final = {"start_timeout": 90.0 + GRACE, "stop_timeout": 90.0 + GRACE}
"""Of a systemd that can't be asked (DefaultTimeoutStartSec=, DefaultTimeoutStopSec=)."""

DAEMON = "hamgrd.service"

_SHOWN = "Id,LoadState,ExecStop,TimeoutStartUSec,TimeoutStopUSec,TimeoutUSec,ConsistsOf,Triggers"
_SPAN = re.compile(r"([0-9.]+)([a-z]+)", re.ASCII)
_UNITS = {
    "us": 1e-6, "ms": 1e-3, "s": 1.0, "min": 60.0, "h": 3600.0, "d": 86400.0, "w": 7 * 86400.0, "month": 2629800.0,
    "y": 31557600.0,
}  # fmt: skip

_known: dict[str, dict[str, str]] = {}
"""What systemctl showed of each unit that was asked for, by that name."""


def ask(units: Iterable[str]) -> None:
    """Learn of these units, and of those that do their work."""
    _learn(units)
    _learn(part for unit in units for part in _parts(unit))


def timeouts(unit: str) -> Mapping[str, float]:
    """start_timeout and stop_timeout in seconds, of the unit and what is stopped with it."""
    ask([unit])
    found = [_known[name] for name in (unit, *_parts(unit)) if _known.get(name)]
    if not found:
        return DEFAULT
    return {
        "start_timeout": max(_start(shown) for shown in found),
        "stop_timeout": max(_stop(shown) for shown in found),
    }


def endless(unit: str) -> str:
    """Which unit systemd would wait for for ever when this one is stopped; "" for none."""
    ask([unit])
    names = [name for name in (unit, *_parts(unit)) if _known.get(name, {}).get("TimeoutStopUSec") == "infinity"]
    return names[0] if names else ""


def daemons() -> float | None:
    """Seconds after which systemd kills a hamgrd that is still stopping its groups; None: never, or not by systemd."""
    _learn([DAEMON])
    shown = _known.get(DAEMON, {})
    return seconds(shown.get("TimeoutStopUSec", "")) if shown.get("LoadState") == "loaded" else None


def seconds(span: str) -> float | None:
    """ "1min 30s" is 90; None for "infinity", and for what is no time."""
    found = _SPAN.findall(span)
    if not found or any(unit not in _UNITS for _, unit in found):
        return None
    return sum(float(number) * _UNITS[unit] for number, unit in found)


def _start(shown: Mapping[str, str]) -> float:
    span = shown.get("TimeoutStartUSec") or shown.get("TimeoutUSec", "")
    return min((seconds(span) or LONGEST) + GRACE, LONGEST) if span else DEFAULT["start_timeout"]


def _stop(shown: Mapping[str, str]) -> float:
    """Each command of ExecStop= has the whole time, and then the processes have it once more (systemd.service(5))."""
    span = shown.get("TimeoutStopUSec") or shown.get("TimeoutUSec", "")
    steps = 1 + len(shown.get("ExecStop", "").splitlines())
    return min(steps * (seconds(span) or LONGEST) + GRACE, LONGEST) if span else DEFAULT["stop_timeout"]


def _parts(unit: str) -> list[str]:
    shown = _known.get(unit, {})
    return [name for key in ("ConsistsOf", "Triggers") for name in shown.get(key, "").split()]


def _learn(units: Iterable[str]) -> None:
    wanted = [unit for unit in dict.fromkeys(units) if unit not in _known]
    if wanted:
        _known.update({unit: {} for unit in wanted} | dict(zip(wanted, _show(wanted), strict=False)))


def _show(units: Collection[str]) -> list[dict[str, str]]:
    """A table for each unit, in this order; [] when systemd can't be asked."""
    command = ["systemctl", "show", f"--property={_SHOWN}", "--", *units]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    except (OSError, subprocess.TimeoutExpired):
        return []
    if done.returncode != 0:
        return []
    found = []
    for block in done.stdout.split("\n\n"):
        shown: dict[str, str] = {}
        for line in block.strip().splitlines():
            key, _, value = line.partition("=")
            shown[key] = f"{shown[key]}\n{value}" if key in shown else value  # each command has a line
        found.append(shown)
    return found
