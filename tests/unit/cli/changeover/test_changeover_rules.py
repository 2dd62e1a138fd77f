"""The clusters on which no old manager may end."""

from __future__ import annotations

from typing import Any

import pytest

from hamgr.cli.changeover import rules
from hamgr.v1 import admin_pb2 as pb


def pair(**b: Any) -> rules.Nodes:
    active = pb.ChangeoverOfNode(node="a", step="prepared", running=["web"])
    return [active, pb.ChangeoverOfNode(**{"node": "b", "step": "retired", **b})]


@pytest.mark.parametrize(
    ("nodes", "groups", "reason"),
    [
        (pair(running=["mail"]), ["web", "mail"], "groups run on a and b"),
        (pair(running=["web"]), ["web"], "groups run on a and b"),
        (pair(), ["web", "mail"], "mail runs on no node"),
        (pair(partial={"web": "nginx is running"}), ["web"], "only in part on b: nginx is running"),
        (pair(step=""), ["web"], "b is not prepared"),
        (pair(step="back"), ["web"], "b is not prepared"),
        (pair(step="", problem="no answer"), ["web"], "b: no answer"),
        (pair(), [], "has no group"),
    ],
)
def test_both_steps_are_refused(nodes: rules.Nodes, groups: list[str], reason: str) -> None:
    (retiring,), (finishing,) = rules.against_retiring(nodes, "b", groups), rules.against_finishing(nodes, "a", groups)
    assert reason in retiring
    assert reason in finishing


def test_the_last_step_is_refused_on_a_standby_node() -> None:
    (reason,) = rules.against_finishing(pair(step="prepared"), "b", ["web"])
    assert "The last step runs on a" in reason


def test_the_last_manager_ends_only_when_no_node_can_go_back() -> None:
    assert list(rules.against_ending(pair(), "a"))
    assert list(rules.against_ending(pair(step="", problem="no answer"), "a"))
    assert not list(rules.against_ending(pair(step=""), "a"))


def test_a_third_node_that_went_back_during_the_last_step_can_retire_again() -> None:
    nodes = [*pair(step=""), pb.ChangeoverOfNode(node="c", step="prepared")]
    nodes[0].step = "finishing"
    assert list(rules.against_ending(nodes, "a"))
    assert not list(rules.against_retiring(nodes, "c", ["web"]))


def test_an_absent_node_another_file_and_a_lost_quorum_are_refused() -> None:
    status = pb.ClusterStatus(quorate=False)
    status.nodes.add(name="a", state="self", config="1111")
    status.nodes.add(name="b", state="online", config="2222")
    status.nodes.add(name="c", state="dead")
    other, absent, quorum = rules.against_cluster(status, "1111")
    assert "on b runs another configuration" in other
    assert "on c is not online" in absent
    assert "no quorum" in quorum
