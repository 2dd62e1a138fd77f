"""Clusters to ask `what-if` about: the files of tests/clusters, with changes."""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

from hamgr.config import toml
from hamgr.faults.catalogue import parse
from hamgr.faults.damage import damage_of
from hamgr.faults.outcome import Times
from hamgr.faults.topology import topology_of
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.what_if.changes import Cure, Tables, changed
from hamgr.what_if.harm import Verdict
from hamgr.what_if.model.warming import warmed_up
from hamgr.what_if.pool import Setting
from hamgr.what_if.prediction import run
from hamgr.what_if.present import ALL_WELL, Present

CLUSTERS = Path(__file__).parents[2] / "clusters"

NO_ARBITER = {"arbiter": None}
WATCHDOGS = {
    f"node.{node}.{key}": value
    for node in "ab"
    for key, value in (("watchdog", "/dev/watchdog"), ("watchdog_timeout", "2s"))
}


def tables(name: str, changes: dict[str, Any] | None = None) -> Tables:
    """changes: {"group.web.resource.1.stop_timeout": "2s"}; None removes a key."""
    keys = {
        tuple(int(step) if step.isdigit() else step for step in key.split(".")): new
        for key, new in (changes or {}).items()
    }
    return changed(tomllib.loads((CLUSTERS / f"{name}.toml").read_text()), [Cure("", "", keys)])


def setting(given: Tables, times: Times = Times(), present: Present = ALL_WELL) -> Setting:  # noqa: B008
    return Setting(topology_of(toml.build(Path("hamgr.toml"), changed(given, []), RESOURCE_KINDS, "")), times, present)


def verdict(of: Setting, words: str) -> Verdict:
    """By one run in this process."""
    faults = parse(of.topology, words)
    return Verdict(of, faults, run(warmed_up(of.topology, of.times, of.present), damage_of(of.topology, faults)))
