"""Where a group may run without a human's word, and from when on it is known to run elsewhere."""

from __future__ import annotations

from hamgr.core.cluster import GroupSpec, GroupState, Mode
from hamgr.core.cluster_state import Stamp, Standing
from hamgr.core.effects import Effect, Kind
from hamgr.core.local.outbox import Outbox
from hamgr.core.messages import GroupReport, Report
from hamgr.core.peers.delivery import Delivery
from hamgr.core.reign.approvals import Approvals
from hamgr.core.reign.members import MemberRecord

WEB = GroupSpec("web", mode=Mode.ASK)


def member(state: GroupState = GroupState.STOPPED, untouched: bool = False) -> MemberRecord:
    found = MemberRecord(1, Stamp(1, 1))
    group = GroupReport("web", state, untouched=untouched)
    found.take(Report(1, 1, True, (group,)))
    return found


def asking(owner: str, **members: MemberRecord) -> Approvals:
    found = Approvals(
        Outbox({}, Delivery(0.2), 0.0),
        (WEB,),
        (("web", owner),),
        members,
        {"a": Standing.MEMBER, "b": Standing.MEMBER}.get,
    )
    found.stamped(Stamp(1, 1))
    return found


def target_of(found: Approvals, target: str, *able: str, owner: str = "", pin: str = "") -> tuple[str, list[Effect]]:
    found._outbox.begin(5.0)
    return found.may_go(5.0, WEB, owner, pin, target, able), found._outbox.effects()


def test_it_runs_where_it_ran_last_and_asks_for_another_node() -> None:
    found = asking("a", a=member(), b=member())
    assert target_of(found, "b", "a", "b") == ("a", [])
    target, (told,) = target_of(found, "b", "b")
    assert target == ""
    assert told.kind is Kind.TAKEOVER_ASKED  # type: ignore[union-attr]
    assert found.proposed == {"web": "b"}


def test_a_node_that_stops_it_after_a_boot_is_not_where_it_ran() -> None:
    """It can't know before it hears the others, and stops whatever may run."""
    found = asking("b", a=member(GroupState.STOPPING, untouched=True), b=member())
    assert target_of(found, "a", "a", "b", owner="a") == ("b", [])
    found = asking("b", a=member(GroupState.STOPPING), b=member())
    assert target_of(found, "a", "a", "b", owner="a") == ("a", []), "it ran there"


def test_a_move_begins_when_the_cluster_state_names_the_new_node_and_is_stored() -> None:
    found = asking("a", a=member(), b=member())
    assert target_of(found, "b", "a", "b", pin="b")[0] == "b"
    assert not found.may_start("web", "b", lambda stamp: True)
    assert found.unsaid
    found.stamped(Stamp(1, 2))
    assert not found.unsaid
    assert not found.may_start("web", "b", lambda stamp: stamp < Stamp(1, 2)), "not everywhere yet"
    assert found.may_start("web", "b", lambda stamp: stamp == Stamp(1, 2))
    assert found.owners == {"web": "b"}


def test_what_was_not_started_on_the_new_node_yet_goes_back_without_a_question() -> None:
    found = asking("a", a=member(), b=member())
    found.may_start("web", "b", lambda stamp: False)
    found.stamped(Stamp(1, 2))
    assert target_of(found, "a", "a") == ("a", [])
    assert found.owners == {"web": "a"}


def test_what_was_let_start_on_the_new_node_goes_back_after_a_question_only() -> None:
    found = asking("a", a=member(), b=member())
    found.may_start("web", "b", lambda stamp: False)
    found.stamped(Stamp(1, 2))
    assert found.may_start("web", "b", lambda stamp: True)
    assert target_of(found, "a", "a")[0] == ""


def test_what_is_found_running_is_where_it_ran_last() -> None:
    found = asking("a", b=member(GroupState.STARTED))
    assert target_of(found, "b", "b", owner="b") == ("b", [])
    assert found.owners == {"web": "b"}
