"""A node that runs beside another cluster manager starts, stops and fences nothing."""

from __future__ import annotations

import pytest
from wholenodes import Cluster

from hamgr.core.cluster import GroupSpec
from hamgr.core.durable import Durable
from hamgr.core.events import OperatorAsked, Verb
from hamgr.core.node import Node


def beside(watchers: str, late: str = "") -> Cluster:
    """The old manager runs web on b, which is not its preferred node."""
    cluster = Cluster(GroupSpec("web", ("a", "b", "c")), GroupSpec("idle", ("b",)))
    for life, name in enumerate(watchers, 20):
        cluster.nodes[name] = Node(cluster.spec, name, life, Durable(initialised=True), 0.0, only_watches=True)
    cluster.off.update(late)
    cluster.active["b"].add("web")
    cluster.run(20)
    return cluster


@pytest.mark.parametrize(("watchers", "late"), [("abc", ""), ("abc", "a"), ("abc", "b"), ("abc", "ac"), ("b", "")])
def test_all_stays_as_it_is_whoever_is_late(watchers: str, late: str) -> None:
    assert beside(watchers, late).active == {"a": set(), "b": {"web"}, "c": set()}


def test_its_coordinator_keeps_the_maintenance() -> None:
    cluster = beside("abc")
    cluster.post("b", OperatorAsked(1, Verb.MAINTENANCE_OFF))
    cluster.run(2)
    assert [reply.done for reply in cluster.replies] == [False]
    assert all(node.stored.maintenance for node in cluster.nodes.values())


def test_it_ends_without_a_quorum_and_leaves_the_group() -> None:
    cluster = beside("abc", late="ac")
    cluster.post("b", OperatorAsked(1, Verb.LEAVE))
    cluster.run(1)
    assert (cluster.nodes["b"].condemned, cluster.owners("web")) == ("ended in maintenance", ["b"])
