"""`hamgr fence` of the coordinator: another node takes its place and does it."""

from __future__ import annotations

import pytest
from wholenodes import Cluster

from hamgr.core.cluster import GroupSpec
from hamgr.core.effects import Kind, Reply
from hamgr.core.events import OperatorAsked, Verb
from hamgr.core.messages import VoteRequest


@pytest.fixture
def cluster() -> Cluster:
    one = Cluster(GroupSpec("web", nodes=("a", "b", "c")))
    one.run(5)
    assert one.nodes["a"].coordinator is not None
    return one


def fence_a(cluster: Cluster, at: str) -> None:
    cluster.post(at, OperatorAsked(1, Verb.FENCE, "a", "", "olivia"))
    cluster.run(10)


@pytest.mark.parametrize("at", ["a", "b", "c"])
def test_it_is_fenced_once_wherever_the_operator_asks(cluster: Cluster, at: str) -> None:
    fence_a(cluster, at)
    assert (cluster.off, cluster.owners("web")) == ({"a"}, ["b"])
    assert cluster.kinds().count(Kind.FENCE_ASKED) == 1
    assert cluster.replies == ([] if at == "a" else [Reply(1, True, "a is off")])


@pytest.mark.parametrize("at", ["a", "b"])
def test_a_coordinator_that_is_elected_again_refuses_and_stays(cluster: Cluster, at: str) -> None:
    cluster.withheld = lambda packet: isinstance(packet.body, VoteRequest) and packet.sender != "a"
    fence_a(cluster, at)
    (reply,) = cluster.replies
    assert (reply.done, "no other node became coordinator" in reply.text) == (False, True)
    assert (cluster.off, cluster.owners("web")) == (set(), ["a"])


def test_it_is_refused_if_the_others_would_have_no_quorum(cluster: Cluster) -> None:
    cluster.power_off("c")
    cluster.run(5)
    fence_a(cluster, "b")
    (reply,) = cluster.replies
    assert (reply.done, "would have no quorum without it" in reply.text) == (False, True)
    assert cluster.off == {"c"}
