"""What a rehearsal runs in place of the user's resources.

A stand-in has the name and the time-outs of its resource, and hamgrd learns of its end in the same way: at once, or at
the next check. It only waits, and writes what it does into the diary.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hamgr.config.addresses import free_name
from hamgr.config.model import GroupConfig, ResourceConfig
from hamgr.faults.services import SERVICE_KINDS, mortal, noticed_after, slow_resources
from hamgr.rehearsal import places
from hamgr.rehearsal.errors import CannotRehearse

Table = dict[str, Any]

SCRIPT = f"""#!/bin/sh
# stand-in start|stop|check|run NUMBER START-SECONDS STOP-SECONDS, or: stand-in look NUMBER...
action=$1 number=$2 start=$3 stop=$4
cd {places.HERE / places.MEMORY} && read -r machine <../name || exit 1
say() {{ echo "$machine $number $1" >{places.DIARY}; }}
fail() {{ echo "$1"; exit 1; }}
take() {{ [ ! -e {places.STRUCK} ] || sleep "$1"; }}
start() {{
  say starting; : >"$number.begun"; take "$start"
  [ ! -e "../{places.BROKEN}/$number" ] || fail "the rehearsal has broken it"
  : >"$number"; say running
}}
stop() {{
  say stopping; take "$stop"; rm -f "$number" "$number.begun"; say stopped
}}
case $action in
  start) [ -e "$number" ] || start ;;
  stop) [ ! -e "$number.begun" ] || stop ;;
  check) [ -e "$number" ] || exit 3; say checked ;;
  look) shift; for number; do [ -e "$number" ] || fail "the service does not answer"; done ;;
  run) trap 'stop; exit' TERM; start; read -r _ <>{places.SILENCE} ;;
esac
"""

_TIMES = ("start_timeout", "stop_timeout", "monitor_interval", "monitor_timeout")
_OF_VIP = (
    *("address", "interface", "by_route", "conflict", "probe", "announcements", "announce_interval"),
    *("label", "broadcast", "nodad", "deprecated", "source"),
)
_CHECKS = frozenset({"tcp", "http", "check"})
_CAN_BE_REAL = SERVICE_KINDS | _CHECKS | {"filesystem", "bind", "hook"}

_SETTLE = 0.03
"""Seconds in which a stand-in that is a process has come up."""
_INIT_SCRIPTS = Path("/etc/init.d")
_INIT_SCRIPT_MONITOR = 0.5
_MARKER_TIMEOUT = 5.0
_SELDOM = 3600.0


@dataclass(frozen=True, slots=True)
class StandIn:
    """number: in the diary. watched: the resources whose processes must live for it to count as running. polled:
    hamgrd learns of its end only by a check. interval: seconds between two checks. probes: a check reads its disk.
    """

    number: int
    group: str
    interval: float
    watched: tuple[str, ...] = ()
    polled: bool = True
    probes: bool = False


@dataclass(frozen=True, slots=True)
class Mount:
    """A real file system, on a disk of the rehearsal."""

    disk: str
    directory: str


@dataclass(frozen=True, slots=True)
class Cast:
    """The resources of one group. tables: for the configuration. notes: what became of each resource, for the report.

    dies: the stand-in that a fault of the service ends; None without a service. refuses: the one that then can't
    start. on_disk: those that need the shared disk.
    """

    tables: tuple[Table, ...]
    stand_ins: tuple[StandIn, ...]
    notes: tuple[str, ...]
    dies: StandIn | None
    refuses: StandIn | None
    on_disk: tuple[StandIn, ...]
    mounts: tuple[Mount, ...]
    real: bool


def can_be_real(resource: ResourceConfig) -> bool:
    """A promotable agent mirrors a disk in the kernel, or needs its peers' data."""
    return resource.kind in _CAN_BE_REAL and not resource.options.get("promotable")


def cast(group: GroupConfig, real: Collection[str], seconds: tuple[float, float], number: Callable[[], int]) -> Cast:
    """real: the names of the resources that run themselves. seconds: what the group takes to start, and to stop."""
    return _Casting(group, real, seconds, number).cast()


class _Casting:
    def __init__(
        self, group: GroupConfig, real: Collection[str], seconds: tuple[float, float], number: Callable[[], int]
    ) -> None:
        self._group, self._real, self._seconds, self._number = group, real, seconds, number
        self._services = [one for one in group.resources if one.kind in SERVICE_KINDS]
        self._slow = slow_resources(group)
        self._refusing: dict[str, StandIn] = {}
        self._stand_ins: dict[str, StandIn] = {}
        self._notes: list[str] = []
        self._mounts: list[Mount] = []

    def cast(self) -> Cast:
        group = self._group
        tables = [table for resource in group.resources for table in self._tables(resource)]
        victim = mortal(group)
        dies, refuses = (one.get(victim.name) if victim else None for one in (self._stand_ins, self._refusing))
        on_disk = [self._stand_ins.get(one.name) for one in group.resources if one.kind == "filesystem"]
        if self._real:
            # Real programs write no diary, so a stand-in before them and one behind them do.
            services = [one for one in self._services if one.name in self._real]
            first, table = self._marker("first", (), _SELDOM)
            tables.insert(0, table)
            interval = max(
                (table["monitor_interval"] for table in tables if self._is_real_service(table)), default=_SELDOM
            )
            last, table = self._marker("last", tuple(one.name for one in services), interval)
            tables.append(table)
            on_disk += [last] if self._mounts else []
            dies, refuses = (last, first) if services else (dies, refuses)
        return Cast(
            tuple(tables),
            tuple(self._stand_ins.values()),
            tuple(self._notes),
            dies,
            refuses,
            tuple(filter(None, on_disk)),
            tuple(self._mounts),
            real=bool(self._real),
        )

    def _is_real_service(self, table: Table) -> bool:
        return table["name"] in self._real and table["kind"] in SERVICE_KINDS

    def _tables(self, resource: ResourceConfig) -> list[Table]:
        options = resource.options
        table: Table = {key: getattr(resource, key) for key in ("name", *_TIMES)}
        if resource.kind == "vip":
            return [table | {"kind": "vip"} | {key: options[key] for key in _OF_VIP if key in options}]
        if resource.name in self._real:
            return [table | self._itself(resource)]
        self._note(resource, "a stand-in")
        if resource.kind in _CHECKS:
            earlier = [str(one.number) for one in self._stand_ins.values()]
            turns: Table = {key: options[key] for key in ("fall", "rise") if key in options}
            return [table | {"kind": "check", "command": [str(places.STAND_IN), "look", *earlier], **turns}]
        if resource.kind in SERVICE_KINDS and not noticed_after(resource):
            return self._process(resource, table)
        stand_in = self._add(resource.name, resource.monitor_interval, probes=options.get("probe") is True)
        self._refusing[resource.name] = stand_in
        return [table | _commands(stand_in, *self._share(resource))]

    def _process(self, resource: ResourceConfig, table: Table) -> list[Table]:
        """A process that is dead can take no time to stop. So a second stand-in before it takes the times."""
        name = self._free_name(f"{resource.name[:50]}-time")
        timer = self._refusing[resource.name] = self._add(name, _SELDOM)
        process = self._add(resource.name, resource.monitor_interval, (resource.name,), polled=False)
        start, stop = self._share(resource)
        # The time-outs keep their sum, by which the others wait for a watchdog.
        own: Table = {key: min(1.0, table[key] / 3) for key in ("start_timeout", "stop_timeout")}
        rest: Table = {key: table[key] - seconds for key, seconds in own.items()}
        return [
            table | rest | {"name": name} | _commands(timer, max(0.0, start - _SETTLE), stop),
            table | own | {"kind": "process", "command": _command("run", process, 0.0, 0.0), "settle": _SETTLE},
        ]

    def _share(self, resource: ResourceConfig) -> tuple[float, float]:
        """Of the group's times, by the time-outs. So no share is too long unless the whole is."""
        if resource not in self._slow:
            return 0.0, 0.0
        start, stop = self._seconds
        return (
            start * resource.start_timeout / sum(one.start_timeout for one in self._slow),
            stop * resource.stop_timeout / sum(one.stop_timeout for one in self._slow),
        )

    def _itself(self, resource: ResourceConfig) -> Table:
        if resource.kind == "filesystem":
            mount = Mount(f"{self._group.name}.{resource.name}", str(resource.options["directory"]))
            self._mounts.append(mount)
            self._note(resource, "REAL, but on an empty ext4 in memory")
            kept = {key: resource.options[key] for key in ("directory", "force_unmount", "probe")}
            return {"kind": "filesystem", "device": str(places.DISKS / mount.disk), "fstype": "ext4", **kept}
        if resource.kind == "systemd":
            script = _INIT_SCRIPTS / str(resource.options["unit"]).removesuffix(".service")
            if not script.is_file():
                found = f"the systemd unit {self._group.name}/{resource.name} without {script}"
                raise CannotRehearse(f"--real: found {found}, allowed a unit with an init script: no systemd runs here")
            self._note(resource, f"REAL, by {script}")
            return {"kind": "lsb", "script": str(script), "monitor_interval": _INIT_SCRIPT_MONITOR}
        self._note(resource, "REAL")
        return {"kind": resource.kind, **resource.options}

    def _marker(self, word: str, watched: tuple[str, ...], interval: float) -> tuple[StandIn, Table]:
        name = self._free_name(f"rehearsal-{word}")
        stand_in = self._add(name, interval, watched)
        times = dict.fromkeys(_TIMES, _MARKER_TIMEOUT) | {"monitor_interval": interval}
        return stand_in, {"name": name, **times, **_commands(stand_in, 0.0, 0.0)}

    def _free_name(self, name: str) -> str:
        return free_name(name, {*self._stand_ins, *(one.name for one in self._group.resources)})

    def _add(self, name: str, interval: float, watched: tuple[str, ...] = (), **more: bool) -> StandIn:
        self._stand_ins[name] = StandIn(self._number(), self._group.name, interval, watched, **more)
        return self._stand_ins[name]

    def _note(self, resource: ResourceConfig, text: str) -> None:
        self._notes.append(f"{self._group.name}/{resource.name} ({resource.kind}): {text}")


def _command(action: str, stand_in: StandIn, start: float, stop: float) -> list[str]:
    return [str(places.STAND_IN), action, str(stand_in.number), f"{start:.3f}", f"{stop:.3f}"]


def _commands(stand_in: StandIn, start: float, stop: float) -> Table:
    return {"kind": "command", **{one: _command(one, stand_in, start, stop) for one in ("start", "stop", "check")}}
