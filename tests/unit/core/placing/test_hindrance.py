"""Whether a node can run a group, and the sentence that says why not."""

from __future__ import annotations

import pytest

from hamgr.core.cluster import ClusterSpec, GroupSpec, GroupState, NodeSpec
from hamgr.core.messages import GroupReport
from hamgr.core.placing.capacity import Room, bundles
from hamgr.core.placing.hindrance import Candidate, hindrance, refusals, resting

WEB = GroupSpec("web")
READY = Candidate("b")


@pytest.mark.parametrize(
    ("group", "candidate", "targets", "reason"),
    [
        (WEB, READY, {}, ""),
        (GroupSpec("web", ("a", "c")), READY, {}, "b is not one of its nodes"),
        (WEB, None, {}, "b is not online"),
        (WEB, Candidate("b", resting("b", True, "")), {}, "b is on standby (hamgr online b)"),
        (WEB, Candidate("b", resting("b", False, "its disk is full")), {}, "b can't run anything: its disk is full"),
        (GroupSpec("web", together_with=("db",)), READY, {"db": "a"}, "it runs with db, not on b"),
        (GroupSpec("web", together_with=("db",)), READY, {"db": ""}, "it runs with db, not on b"),
        (GroupSpec("web", together_with=("db",)), READY, {"db": "b"}, ""),
        (GroupSpec("web", apart_from=("db", "log")), READY, {"db": "b", "log": "a"}, "it never runs beside db on b"),
        (GroupSpec("web", apart_from=("db",)), READY, {"db": "a"}, ""),
    ],
)
def test_it_can_or_there_is_a_sentence(
    group: GroupSpec, candidate: Candidate | None, targets: dict[str, str], reason: str
) -> None:
    assert hindrance(group, "b", candidate, targets) == reason


def test_room_counts_where_it_is_asked_for() -> None:
    web = GroupSpec("web", needs=(("memory", 3),))
    mail = GroupSpec("mail", needs=(("memory", 2),))
    spec = ClusterSpec("t", (NodeSpec("b", capacity=(("memory", 4),)),), (web, mail))
    room = Room(spec, {}, bundles(spec))
    assert hindrance(web, "b", READY, {}, room) == ""
    room.place("mail", "b")
    assert hindrance(web, "b", READY, {}, room) == "it needs memory 3, b has 2 left beside mail"
    assert hindrance(web, "b", READY, {}) == ""


def refused(held: tuple[str, ...] = (), waiting: str = "", **report: object) -> str:
    found = refusals("b", [GroupReport("web", **{"state": GroupState.STOPPED, **report})], held, waiting)  # type: ignore[arg-type]
    return found.get("web", "")


def test_a_node_on_which_it_failed_says_how_to_forgive() -> None:
    assert refused(barred=True) == "web failed on b too often (hamgr cleanup web --node b)"


def test_data_that_will_soon_be_ready_is_waited_for_only_while_it_runs_nowhere() -> None:
    assert refused(unready="it copies") == "b is not ready for it: it copies"
    assert refused(unready="it copies", soon=True) == ""
    assert refused(("web",), unready="it copies", soon=True) == "b is not ready for it: it copies"


def test_what_runs_is_not_moved_because_it_could_not_be_started() -> None:
    assert refused(("web",), "b and c don't hear each other", state=GroupState.STARTED, unready="it copies") == ""


def test_a_node_that_some_do_not_hear_gets_nothing_that_runs_elsewhere() -> None:
    deaf = "b and c don't hear each other"
    assert refused(("web",), deaf) == deaf
    assert refused((), deaf) == ""
