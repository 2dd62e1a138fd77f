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
