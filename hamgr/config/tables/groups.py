"""Resource groups as the file tells them: `[group.NAME]` and `[[group.NAME.resource]]`."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from hamgr.config import durations
from hamgr.config.addresses import check_name, free_name
from hamgr.config.kinds import Kind, Kinds, Option
from hamgr.config.model import BY_NODE, GroupConfig, ResourceConfig
from hamgr.config.problems import describe
from hamgr.config.table import Table, did_you_mean, either
from hamgr.config.tables import capacity
from hamgr.core.cluster import SELECTIONS, ClusterSpec, GroupSpec, Mode, Placement

HIGHEST_PRIORITY = 1000
MOST_RESTARTS = 1000
HIGHEST_STICKINESS = 1_000_000
_COMMON = ("kind", "name", "start_timeout", "stop_timeout", "monitor_interval", "monitor_timeout")
_WINDOW = re.compile(r"((?:[01]\d|2[0-3]):[0-5]\d)-((?:[01]\d|2[0-3]):[0-5]\d)", re.ASCII)
_TYPES = {
    str: "a text",
    int: "a whole number",
    bool: "true or false",
    list: "an array of texts",
    dict: "a table of texts, numbers and booleans",
    float: durations.FORM,
}
_TIMEOUTS = {"start_timeout": 20.0, "stop_timeout": 20.0, "monitor_interval": 10.0, "monitor_timeout": 20.0}
"""Seconds, where neither the file nor the kind says anything."""


def read(
    root: Table, nodes: Mapping[str, capacity.Amounts], kinds: Kinds | None, mode: Mode, placement: Placement
) -> tuple[tuple[GroupSpec, ...], tuple[GroupConfig, ...]]:
    """All groups: their policies for the core, and their resources. nodes: with their capacities. kinds None: options
    are taken as they are. mode, placement: of groups that say nothing."""
    specs: list[GroupSpec] = []
    groups: list[GroupConfig] = []
    tables = root.tables("group")
    _ask_ahead(tables.values(), kinds or {})
    for name, table in tables.items():
        if allowed := check_name(name):
            root.mistakes.note(table.path, describe(name), allowed)
        if name in SELECTIONS:
            allowed = f"any name except {either(SELECTIONS)}, which `hamgr takeover` uses"
            root.mistakes.note(table.path, describe(name), allowed)
        where = table.texts("nodes", (), "an array of node names")
        for node in where:
            if node not in nodes:
                allowed = either(nodes) + table.mistakes.meant(node, nodes)
                table.mistakes.note(table.key("nodes"), describe(node), allowed)
        resources = _resources(table, kinds, {node: not where or node in where for node in nodes})
        needs = capacity.read(table, "needs", 1)
        capacity.check(table, needs, where, nodes)
        decides = Mode(table.choice("mode", mode.value, [one.value for one in Mode]))
        specs.append(
            GroupSpec(
                name=name,
                nodes=where,
                auto_failback=table.flag("auto_failback", True),
                priority=table.number("priority", 1, 0, HIGHEST_PRIORITY),
                restarts=_restarts(table),
                failure_timeout=table.duration("failure_timeout", 600.0),
                start_timeout=sum(resource.start_timeout for resource in resources),
                stop_timeout=sum(resource.stop_timeout for resource in resources),
                together_with=_others(table, "together_with", name, tables),
                apart_from=_others(table, "apart_from", name, tables),
                after=_others(table, "after", name, tables),
                stickiness=table.number("stickiness", 0, 0, HIGHEST_STICKINESS),
                enabled=table.flag("enabled", True),
                mode=decides,
                takeover_delay=takeover_delay(table, decides),
                placement=Placement(table.choice("placement", placement.value, [one.value for one in Placement])),
                needs=needs,
                failback_delay=_failback_delay(table),
            )
        )
        groups.append(GroupConfig(name, resources, _window(table)))
        table.finish()
    _check_order(root, specs)
    return tuple(specs), tuple(groups)


def _ask_ahead(groups: Iterable[Table], kinds: Kinds) -> None:
    """Tell each kind of its resources for which the file names no time-outs. Nothing of the file is checked yet."""
    found: dict[str, list[Mapping[str, Any]]] = {}
    for group in groups:
        resources = group.values.get("resource")
        for resource in resources if isinstance(resources, list) else ():
            kind = resource.get("kind") if isinstance(resource, dict) else None
            if isinstance(kind, str) and kind in kinds and not _TIMEOUTS.keys() <= resource.keys():
                found.setdefault(kind, []).append(resource)
    for kind, ours in found.items():
        kinds[kind].ask_ahead(ours)


def takeover_delay(table: Table, mode: Mode) -> float:
    """Of a group, or of the cluster."""
    delay = table.duration("takeover_delay", 0.0, 0.0)
    if delay and mode is not Mode.AUTOMATIC:
        table.wrong(
            "takeover_delay", f'no delay with mode = "{mode.value}", which waits for an administrator without a limit'
        )
    return delay


def _restarts(table: Table) -> int:
    """`restarts`, or Pacemaker's `migration_threshold`: the failure with this number moves the group."""
    restarts = table.number("restarts", 1, 0, MOST_RESTARTS)
    threshold = table.number("migration_threshold", restarts + 1, 1, MOST_RESTARTS + 1)
    if "restarts" in table.values and "migration_threshold" in table.values:
        table.wrong("migration_threshold", "restarts or migration_threshold (one more than restarts), not both")
    return threshold - 1


def _check_order(root: Table, specs: list[GroupSpec]) -> None:
    for spec in specs:
        if both := set(spec.together_with) & set(spec.apart_from):
            found = f"{both.pop()} in together_with and in apart_from"
            root.mistakes.note(f"group.{spec.name}", found, "one or the other")
    try:
        ClusterSpec("", (), tuple(specs)).in_placing_order()
    except ValueError as error:
        found = f"a circle: {error} depend on each other (together_with, apart_from, after)"
        root.mistakes.note("group", found, "dependencies without a circle")


def _failback_delay(table: Table) -> float:
    found = table.duration("failback_delay", 0.0, 0.0)
    if found and table.values.get("auto_failback") is False:
        table.wrong("failback_delay", "this key only with auto_failback = true")
    return found


def _window(table: Table) -> tuple[int, int] | None:
    """ "22:00-05:30" as minutes since midnight."""
    wanted = 'a start and an end time, such as "22:00-05:30"'

    def convert(value: Any) -> tuple[int, int]:
        match = _WINDOW.fullmatch(value) if isinstance(value, str) else None
        if match is None or match[1] == match[2]:
            raise ValueError(wanted)
        begin, end = (int(time[:2]) * 60 + int(time[3:]) for time in match.groups())
        return begin, end

    nothing: tuple[int, int] | None = None
    found = table.take("failback_window", nothing, convert)
    if found is not None and table.values.get("auto_failback") is False:
        table.wrong("failback_window", "this key only with auto_failback = true")
    return found


def _others(table: Table, key: str, name: str, groups: Collection[str]) -> tuple[str, ...]:
    """Other groups that this one looks at. groups: all that there are."""
    named = table.texts(key, (), "an array of other groups")
    others = tuple(other for other in named if other != name and other in groups)
    if len(others) < len(named):
        names = [other for other in groups if other != name]
        for other in named:
            if other not in others:
                allowed = either(names) if names else "nothing, there is no other group"
                table.mistakes.note(table.key(key), describe(other), allowed + table.mistakes.meant(other, names))
    return others


def _resources(group: Table, kinds: Kinds | None, may_run: Mapping[str, bool]) -> tuple[ResourceConfig, ...]:
    """may_run: for each node, whether the group may run there."""
    found: list[ResourceConfig] = []
    names: set[str] = set()
    for table in group.array("resource", required=f"at least one resource [[{group.path}.resource]]"):
        table.respell("kind", kinds or [str(table.values.get("kind")).lower()])
        kind = table.text("kind", required=either(kinds) if kinds is not None else "a resource kind")
        if kinds is not None and kind and kind not in kinds:
            table.wrong("kind", either(kinds) + did_you_mean(kind, kinds))
        name = table.text("name", free_name(kind, names), check=check_name)
        if name in names:
            table.wrong("name", "a name that no other resource of the group has")
        names.add(name)
        said = {key: table.optional_duration(key) for key in _TIMEOUTS}
        timeouts = _TIMEOUTS
        if kinds is not None and kind in kinds:
            options = _options(table, kinds[kind], may_run)
            table.finish()
            if None in said.values():
                timeouts = {**timeouts, **kinds[kind].advised_timeouts(options)}
        else:
            options = {key: value for key, value in table.values.items() if key not in _COMMON}
        timeouts = {**timeouts, **{key: value for key, value in said.items() if value is not None}}
        found.append(ResourceConfig(name, kind, options, **timeouts))
    return tuple(found)


def _options(table: Table, kind: Kind, may_run: Mapping[str, bool]) -> dict[str, Any]:
    options: dict[str, Any] = {}
    for option in kind.options:
        if option.name == BY_NODE and isinstance(table.values.get(BY_NODE), dict):
            options[BY_NODE] = _by_node(table.table(BY_NODE), option, may_run)
            continue
        table.respell(option.name, option.words)
        value = table.take(option.name, option.default, _converter(table, option), _required(option))
        if value is not None:
            options[option.name] = value
    return options


def _by_node(table: Table, option: Option, may_run: Mapping[str, bool]) -> dict[str, str]:
    wanted = "an interface for each node that may run the group"
    found = {node: table.take(node, "", _converter(table, option), wanted if may_run[node] else "") for node in may_run}
    table.finish()
    return {node: value for node, value in found.items() if value}


def _required(option: Option) -> str:
    return _TYPES[option.type] if option.required else ""


def _converter(table: Table, option: Option) -> Any:
    def convert(value: Any) -> Any:
        if option.type is float:
            value = table.seconds(option.name)
        elif option.type is dict and isinstance(value, dict):
            value = {key: _plain(one) for key, one in value.items()}
        right = isinstance(value, option.type) and (option.type is bool or not isinstance(value, bool))
        if option.type is list and right:
            right = all(isinstance(item, str) for item in value)
        if not right:
            raise ValueError(_TYPES[option.type])
        if option.check is not None and (allowed := option.check(value)):
            raise ValueError(allowed)
        return value

    return convert


def _plain(value: Any) -> str:
    """A value of a table as programs read it."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (str, int, float)):
        return str(value)
    raise ValueError(_TYPES[dict])
