"""What some faults would do: one run of the user's cluster."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from hamgr.faults.catalogue import Fault
from hamgr.faults.damage import Damage, damage_of
from hamgr.faults.outcome import GroupOutcome, Outcome, Times
from hamgr.faults.topology import Topology
from hamgr.what_if.model.cluster import Cluster
from hamgr.what_if.model.hardware import Part
from hamgr.what_if.model.record import Line
from hamgr.what_if.model.warming import warmed_up
from hamgr.what_if.present import ALL_WELL, Present

RESTLESS = "the simulation was given up, because the cluster did not come to rest"


@dataclass(frozen=True, slots=True)
class Run:
    """What came of some damage. used: the parts that the run has needed (`hamgr.what_if.model.hardware`)."""

    groups: tuple[GroupOutcome, ...]
    fenced: frozenset[str]
    waits: tuple[str, ...]
    story: tuple[Line, ...]
    used: frozenset[Part]

    def outcome(self, faults: Iterable[Fault]) -> Outcome:
        return Outcome(tuple(faults), self.groups, self.fenced, self.waits)


def predict(topology: Topology, faults: Iterable[Fault], times: Times, present: Present = ALL_WELL) -> Outcome:
    faults = tuple(faults)
    return run(warmed_up(topology, times, present), damage_of(topology, faults)).outcome(faults)


def run(cluster: Cluster, damage: Damage) -> Run:
    """The cluster is used up by it."""
    cluster.strike(damage)
    rests = cluster.settle()
    record = cluster.around.record
    groups = tuple(record.outcome(group.name) for group in cluster.spec.groups if group.enabled)
    waits = _waits(cluster, {one.group for one in groups if one.outage is None}) + (RESTLESS,) * (not rests)
    return Run(groups, frozenset(record.fenced), waits, tuple(record.story), frozenset(cluster.around.hardware.used))


def _waits(cluster: Cluster, down: set[str]) -> tuple[str, ...]:
    """As `hamgr status` says them on the coordinator, or else on any node."""
    daemons = [server.speaker for server in cluster.servers.values() if server.speaker is not None]
    if not down or not daemons:
        return ()
    daemon = max(daemons, key=lambda one: one.node.coordinator is not None)
    status = daemon.node.status(daemon.local_now())
    of_groups = [f"{group.name}: {wait}" for group in status.groups if group.name in down for wait in group.waits]
    return tuple(dict.fromkeys((*status.waits, *of_groups)))
