"""`kind = "systemd"`: a unit of systemd."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from hamgr.config.kinds import Fact
from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.resources.resource import Option, Resource, ResourceKind, Surroundings
from hamgr.resources.systemd import unit_timeouts
from hamgr.resources.systemd.unit_names import TYPES, full_name, installed_as

_NAME = re.compile(r"[A-Za-z0-9:_.\\@-]{1,255}", re.ASCII)

LEFTOVERS = ("fail", "ignore")

SHOW_TIMEOUT = 10.0
"""Seconds that systemctl may take; it may be asked while the machine boots."""

ENABLED = ("enabled", "enabled-runtime")

SHOWN = "Id,LoadState,UnitFileState,TriggeredBy,ConsistsOf,ExecStart,RootDirectory,RootImage"

_PROGRAMS = re.compile(r"\bpath=(\S+)")
_NEEDED = re.compile(r"\bpath=(/\S+) ;.*? ignore_errors=no\b")
"""In what systemctl shows of ExecStart."""

NOT_USABLE = {
    "not-found": ("which systemd does not know", "a unit that is installed on this machine"),
    "masked": ("which is masked", "a unit that is not masked: `systemctl unmask` it"),
    "bad-setting": ("which has a bad setting", "a unit that systemd can load: see `systemctl status`"),
    "error": ("which can't be read", "a unit that systemd can load: see `systemctl status`"),
}
"""Of LoadState."""


def _check_unit(value: str) -> str:
    if not _NAME.fullmatch(value) or value.startswith((".", "@")):
        return f'the name of a unit, as "nginx.service"; or one of another type: {", ".join(TYPES[1:])}'
    if full_name(value).rpartition(".")[0].endswith("@"):
        return f'an instance of the template too, as "{value.partition("@")[0]}@1.service"'
    return ""


def _check_leftovers(value: str) -> str:
    return "" if value in LEFTOVERS else " or ".join(f'"{one}"' for one in LEFTOVERS)


def _systemctl_show(properties: str, *units: str) -> dict[str, str]:
    """{} when systemd can't be asked."""
    command = ["systemctl", "show", f"--property={properties}", "--", *units]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=SHOW_TIMEOUT)
    except (OSError, subprocess.TimeoutExpired):
        return {}
    if done.returncode != 0:
        return {}
    shown: dict[str, str] = {}
    for line in done.stdout.splitlines():
        key, _, value = line.partition("=")
        shown[key] = f"{shown[key]}\n{value}" if key in shown else value  # each program of a service has a line
    return shown


def _shown(options: Mapping[str, OptionValue]) -> dict[str, str]:
    """What systemd tells of the unit, under whatever name it is found; {} when it can't be asked."""
    unit = options.get("unit")
    if not isinstance(unit, str):
        return {}
    shown = _systemctl_show(SHOWN, full_name(unit))
    if shown.get("LoadState") == "not-found":
        directories = map(Path, _systemctl_show("UnitPath").get("UnitPath", "").split())
        if len(names := installed_as(full_name(unit), directories)) == 1:
            return _systemctl_show(SHOWN, *names)
    return shown


def _problems_here(options: Mapping[str, OptionValue]) -> Iterable[Fact]:
    if not os.path.isdir("/run/systemd/system"):  # sd_booted(3)
        yield "unit", f'"{options.get("unit")}"', "none on this machine: it does not run systemd"


def _thorough_problems_here(options: Mapping[str, OptionValue]) -> Iterable[Fact]:
    if (load := _shown(options).get("LoadState", "")) in NOT_USABLE:
        found, allowed = NOT_USABLE[load]
        yield "unit", f"{full_name(str(options['unit']))}, {found}", allowed


def missing_program(options: Mapping[str, OptionValue]) -> str:
    """Why the unit can't be started here, though systemd has loaded it; "" if its programs are there."""
    shown = _shown(options)
    if shown.get("RootDirectory") or shown.get("RootImage"):
        return ""
    missing = [path for path in _NEEDED.findall(shown.get("ExecStart", "")) if not os.access(path, os.X_OK)]
    return f"{shown['Id']} can't start: {missing[0]} is not here, or not executable" if missing else ""


def _warnings_here(options: Mapping[str, OptionValue]) -> Iterable[tuple[str, str]]:
    shown, wanted = _shown(options), full_name(str(options.get("unit")))
    name = shown.get("Id", wanted)
    if name != wanted:
        yield (
            "unit",
            f'{wanted} is an alias of {name}, and may vanish when that unit is disabled; write unit = "{name}"',
        )
    if shown.get("UnitFileState") in ENABLED:
        yield (
            "unit",
            f"{name} is enabled: it starts at boot on every node, whoever owns the group; `systemctl disable {name}`",
        )
    if by := shown.get("TriggeredBy", ""):
        yield (
            "unit",
            f"{name} is started by {by} too, even after hamgrd stopped it; `systemctl disable --now {by}`, or put that "
            "unit into the group",
        )
    if endless := unit_timeouts.endless(wanted):
        most = f"{unit_timeouts.LONGEST / 60:g} min"
        yield (
            "unit",
            f"{endless} may take for ever to stop (TimeoutStopSec=infinity): after {most}, or its stop_timeout, this "
            "node is fenced for it; set a limit with `systemctl edit`",
        )
    if missing := missing_program(options):
        yield "unit", missing
    programs = {os.path.basename(path) for path in _PROGRAMS.findall(shown.get("ExecStart", ""))}
    if programs == {"true"} and not shown.get("ConsistsOf"):
        yield (
            "unit",
            f"{name} does nothing itself, and no unit of this machine is a part of it; name the real service, "
            f'such as "{name.rpartition(".")[0]}@NAME"',
        )


def _ask_ahead(resources: Sequence[Mapping[str, Any]]) -> None:
    units = [unit for resource in resources if isinstance(unit := resource.get("unit"), str) and not _check_unit(unit)]
    unit_timeouts.ask(dict.fromkeys(map(full_name, units)))


def _advised_timeouts(options: Mapping[str, OptionValue]) -> Mapping[str, float]:
    return unit_timeouts.timeouts(full_name(str(options["unit"]))) if "unit" in options else {}


def _build(config: ResourceConfig, surroundings: Surroundings) -> Resource:
    from hamgr.resources.systemd.unit import Systemd

    return Systemd(config, surroundings)


KIND = ResourceKind(
    (
        Option("unit", str, required=True, check=_check_unit),
        Option("leftovers", str, default="fail", check=_check_leftovers, words=LEFTOVERS),
    ),
    _build,
    _problems_here,
    _advised_timeouts,
    thorough_problems_here=_thorough_problems_here,
    warnings_here=_warnings_here,
    ask_ahead=_ask_ahead,
)
