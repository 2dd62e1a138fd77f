"""Builds the tables of a hamgr.toml from the nodes' files, and checks them as `hamgr check` would."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from hamgr.config import toml
from hamgr.config.keepalived import addresses, balancer, groups, health, hooks, leftovers, links, mail
from hamgr.config.keepalived.nodes import Node, instances_of
from hamgr.config.keepalived.reading import Reading
from hamgr.config.kinds import Kinds
from hamgr.config.problems import ConfigError
from hamgr.config.table import MARK, key_of


def convert(reading: Reading, nodes: Sequence[Node]) -> None:
    """Everything that the files say. The cluster's name, its key and its fencing are the caller's."""
    for node in nodes:
        reading.put(node.root.line, "node", node.name, value={})
        if node.is_guessed:
            reading.note(node.root.line, f"{node.name} has no file, so it gets the interfaces and scripts of this one")
    if not (instances := [one for node in nodes for one in instances_of(reading, node)]):
        return
    found = groups.read(reading, instances)
    for group in found:
        _resources(reading, group)
    health.read(reading, found)
    links.read_times(reading, instances)
    links.read(reading, found)
    if not reading.problems and "link" not in reading.tables:
        allowed = "the files of one cluster, with the same virtual_router_id"
        reading.wrong(found[0].line, "no instance that two nodes share on a network", allowed)
    addresses.static_routes(reading, nodes)
    mail.read(reading, nodes)
    balancer.read(reading, nodes)
    for node in nodes:
        leftovers.tell(reading, node.root)


def _resources(reading: Reading, group: groups.Group) -> None:
    before, after = hooks.resources(reading, group)
    resources = [*before, *addresses.resources(reading, group), *after]
    group.table["resource"] = [values for _, values in resources]
    for number, (line, _) in enumerate(resources, 1):
        reading.origins[f"group.{group.name}.resource[{number}]"] = line
    if not resources and not any(one.addresses for one in group.instances):
        reading.wrong(group.line, "an instance that moves nothing", "an address, a route or a notify script")


def check(reading: Reading, kinds: Kinds) -> None:
    """Raises ConfigError with every mistake at its line. A value that a marked line asks for is no mistake."""
    problems = list(reading.problems)
    open_tables = tuple(
        f"{key_of(kind, name)}."
        for kind in ("node", "fence", "alert")
        for name, table in reading.tables.get(kind, {}).items()
        if MARK in table
    )
    try:
        toml.build(Path("hamgr.toml"), _unmarked(reading.tables), kinds, "")
    except ConfigError as error:
        found = [one for one in error.problems if not f"{one.key}.".startswith(open_tables)]
        # After a mistake, whole tables may be missing. Only the values of a resource stand for themselves.
        problems += [reading.located(one) for one in found if not reading.problems or "]." in one.key]
    if problems:
        raise ConfigError(tuple(sorted(dict.fromkeys(problems), key=lambda one: one.file)))


def _unmarked(value: Any) -> Any:
    if isinstance(value, list):
        return [_unmarked(one) for one in value]
    if isinstance(value, dict):
        return {key: _unmarked(one) for key, one in value.items() if key.partition("-")[0] != MARK}
    return value
