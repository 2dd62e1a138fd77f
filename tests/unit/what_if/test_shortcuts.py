"""A table takes shortcuts. Here it is compared with runs that take none, and that go on after they came to rest.

HAMGR_WHAT_IF_PAIRS=1000 compares all pairs of these clusters, which takes some minutes.
"""

from __future__ import annotations

import os
import random
from collections.abc import Iterator
from typing import Any

import pytest
from imagined import NO_ARBITER, WATCHDOGS, setting, tables

from hamgr.faults.catalogue import in_words, parse
from hamgr.faults.damage import damage_of
from hamgr.faults.outcome import Times
from hamgr.what_if import survey
from hamgr.what_if.model.warming import warmed_up
from hamgr.what_if.pool import Pool

PAIRS = int(os.environ.get("HAMGR_WHAT_IF_PAIRS", "2"))
LINGER = 5.0

QUICK = {
    f"group.{group}.resource.{number}.stop_timeout": "1500ms"
    for group, count in (("web", 2), ("db", 3))
    for number in range(count)
}
WAITS = {"cluster.health_delay": "3s", "group.web.takeover_delay": "4s", "ping.gateway.targets": ["10.0.0.254"]}

CLUSTERS = {
    "watchdogs": (
        "pair",
        WATCHDOGS | QUICK,
        "power-fail a | kill b, fence-fails bmc-b | cut a ha, power-off b | kill b, arbiter-down",
    ),
    "two nodes": ("pair", NO_ARBITER | WAITS, "cut a lan | power-off a | cut a ha, cut b lan | kill a, disk-full b"),
    "disk": (
        "pair",
        {"arbiter": {"disk": "/dev/sdc"}, "timing.keepalive": "50ms"},
        "power-off a | disk-lost a, power-off b | cut a ha, cut a lan, fence-fails bmc-a, fence-fails bmc-b",
    ),
    "five with an arbiter": (
        "five",
        {},
        "power-off a, arbiter-down | kill b, cut a 10.0.8.0/24 | disk-full c, switch-off 10.0.8.0/24",
    ),
    "five": (
        "five",
        {"timing.deadtime": "5s", "quorum.last_man_standing": True, "cluster.fence_retry": "1s"},
        "site-cut north | cut a lan, cut b ha | power-off a, service-broken web d",
    ),
}


@pytest.fixture(scope="module")
def pool() -> Iterator[Pool]:
    with Pool() as found:
        yield found


@pytest.mark.parametrize("name", CLUSTERS)
@pytest.mark.timeout(0 if PAIRS > 10 else 120)
def test_the_shortcuts_change_no_outcome(pool: Pool, name: str) -> None:
    file, changes, chosen = CLUSTERS[name]
    given = setting(tables(file, changes), Times(boot=8.0))
    topology, keepalive = given.topology, given.topology.config.spec.timing.keepalive
    pairs = survey.pairs(topology)
    asked = [parse(topology, words) for words in chosen.split("|")]
    asked += random.Random(name).sample(pairs, min(PAIRS, len(pairs)))
    differences: dict[str, Any] = {}
    for faults, quick in survey.Runs(pool, given).of(asked).items():
        cluster = warmed_up(topology, given.times, given.present)
        cluster.around.takes_shortcuts = False
        cluster.strike(damage_of(topology, faults))
        assert cluster.settle(most_beats=100_000)
        boots = any(server.boots_at > cluster.engine.now for server in cluster.servers.values())
        for _ in range(0 if boots else round(LINGER / keepalive)):
            cluster.beat()
        record = cluster.around.record
        for group in quick.groups:
            plain = record.outcome(group.group)
            outage = None if plain.outage is None else pytest.approx(plain.outage, abs=0.01)
            ends = (plain.after, outage, plain.two_owners, record.fenced)
            if (group.after, group.outage, group.two_owners, quick.fenced) != ends:
                differences[in_words(faults)] = (group, quick.fenced, plain, record.fenced)
    assert not differences, "\n".join(map(str, differences.items()))
