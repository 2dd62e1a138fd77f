"""Brings a simulated cluster into the state that the real one has, by the requests and faults that lead there."""

from __future__ import annotations

from hamgr.core.effects import StandbyRecord
from hamgr.core.events import Verb
from hamgr.core.placing.placement import candidates_of
from hamgr.faults.outcome import Times
from hamgr.faults.topology import Topology
from hamgr.what_if.model.cluster import Cluster
from hamgr.what_if.model.server import FOREVER
from hamgr.what_if.present import Present

_MAINTENANCES = {"cluster": Verb.MAINTENANCE_ON, "network": Verb.NETWORK_MAINTENANCE_ON}


def warmed_up(topology: Topology, times: Times, present: Present) -> Cluster:
    cluster = Cluster(topology, times)
    _start(cluster, present)
    _break(cluster, present)
    _repeat_requests(cluster, present)
    return cluster


def _start(cluster: Cluster, present: Present) -> None:
    """All nodes start together, and find their groups running."""
    spec = cluster.spec
    if cluster.arbiter is not None:
        cluster.arbiter.start()
    for name, server in cluster.servers.items():
        server.power_on()
        server.lacks_health = present.health.get(name, 0)
        server.judge_health()
        if name in present.standby:
            server.disk.durable = server.disk.durable.apply(StandbyRecord(True))
        for group, owner in present.owners.items():
            if owner == name:
                server.groups[group].adopt()
            # A group that could go home would have done so by now.
            server.set_failback(group, owner == candidates_of(spec, spec.group(group))[0])
        server.start_daemon()
    nodes = [server.process.node for server in cluster.servers.values() if server.process is not None]
    for node in nodes:
        if present.coordinator not in ("", node.name):
            node.election.not_before = FOREVER
        for group in (group for group, where in present.barred if where == node.name):
            local = node.own_groups.groups[group]
            local.barred, local.given_up, local.failed_at = True, 1, node.me.started_at
    # Young daemons are more patient than those of a cluster at work.
    cluster.engine.appoint(spec.timing.initdead + spec.timing.lease, lambda: None)
    cluster.settle()
    for node in nodes:
        node.election.not_before = 0.0


def _break(cluster: Cluster, present: Present) -> None:
    cluster.around.hardware.inherit(present)
    cluster.part_from_arbiter()
    for name in sorted(present.gone):
        cluster.servers[name].power_off("")
    if present.gone or present.links_down or present.arbiter_down:
        _settle(cluster)
    for name in sorted(present.gone):
        _ask(cluster, Verb.CONFIRM_FENCED, name)


def _repeat_requests(cluster: Cluster, present: Present) -> None:
    for group, node in present.holds.items():
        _ask(cluster, Verb.TAKEOVER, node, group)
    for maintenance in present.maintenances:
        kind, _, name = maintenance.partition(" ")
        verb = _MAINTENANCES.get(kind, Verb.PART_MAINTENANCE_ON)
        _ask(cluster, verb, name if kind == "node" else "", name if kind == "group" else "")
    # Last, since they may take the quorum with them.
    for name in sorted(present.silent):
        cluster.servers[name].power_off("")
    if present.silent:
        _settle(cluster)


def _ask(cluster: Cluster, verb: Verb, node: str, group: str = "") -> None:
    for name in [name for name, server in cluster.servers.items() if server.speaker is not None][:1]:
        cluster.ask(name, verb, node, group)
    _settle(cluster)


def _settle(cluster: Cluster) -> None:
    cluster.engine.stirred = True
    cluster.settle()
