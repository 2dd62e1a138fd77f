"""What a node does with its own groups."""

from __future__ import annotations

import pytest

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.effects import Announce, Effect, Probe, StartGroup, StopGroup
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import STOP_GRACE, OwnGroups
from hamgr.core.peers.delivery import Delivery

WEB = GroupSpec("web", restarts=1, failure_timeout=60.0, stop_timeout=10.0)
NOW = 100.0


def next_step(member: OwnGroups) -> Outbox:
    member._outbox.begin(NOW)
    return member._outbox


def acts(out: Outbox) -> list[Effect]:
    return [effect for effect in out.effects() if not isinstance(effect, Announce)]


@pytest.fixture
def member() -> OwnGroups:
    """A member whose group was probed and is stopped."""
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,))
    member.may_start = True
    member.new_epoch()
    member.reported(NOW, "web", GroupState.STOPPED, "")
    return member


def running(member: OwnGroups) -> OwnGroups:
    member.order(NOW, ("web",), ())
    member.reported(NOW, "web", GroupState.STARTED, "")
    return member


def test_a_new_epoch_probes_and_starts_nothing() -> None:
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,))
    member.may_start = True
    out = next_step(member)
    member.new_epoch()
    assert acts(out) == [Probe("web")]
    assert not member.probed
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert member.probed
    assert acts(out) == [Probe("web")]


def test_an_order_starts_the_group(member: OwnGroups) -> None:
    out = next_step(member)
    member.order(NOW, ("web",), ())
    assert acts(out) == [StartGroup("web")]
    assert member.groups["web"].state is GroupState.STARTING


def test_without_a_lease_an_order_starts_nothing(member: OwnGroups) -> None:
    member.may_start = False
    out = next_step(member)
    member.order(NOW, ("web",), ())
    assert acts(out) == []


def test_an_unknown_group_is_not_started_before_its_probe_is_back() -> None:
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,))
    member.may_start = True
    out = next_step(member)
    member.new_epoch()
    member.order(NOW, ("web",), ())
    assert acts(out) == [Probe("web")]
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert acts(out) == [Probe("web"), StartGroup("web")]


def test_what_a_probe_finds_running_is_adopted() -> None:
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,))
    member.may_start = True
    out = next_step(member)
    member.new_epoch()
    member.reported(NOW, "web", GroupState.STARTED, "")
    member.order(NOW, ("web",), ())
    assert acts(out) == [Probe("web")]


def test_release_stops_even_a_start_that_is_under_way(member: OwnGroups) -> None:
    out = next_step(member)
    member.order(NOW, ("web",), ())
    member.order(NOW, (), ())
    assert acts(out) == [StartGroup("web"), StopGroup("web")]
    member.reported(NOW, "web", GroupState.STARTED, "")
    assert member.groups["web"].state is GroupState.STOPPING, "the report of the superseded start says nothing"
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert member.all_stopped


def test_a_failed_group_is_restarted_here_then_barred(member: OwnGroups) -> None:
    running(member)
    out = next_step(member)
    member.reported(NOW + 1, "web", GroupState.FAILED, "it died")
    member.reported(NOW + 2, "web", GroupState.STOPPED, "")
    member.reported(NOW + 3, "web", GroupState.STARTED, "")
    assert acts(out) == [StopGroup("web"), StartGroup("web")]
    out = next_step(member)
    member.reported(NOW + 4, "web", GroupState.FAILED, "it died again")
    member.reported(NOW + 5, "web", GroupState.STOPPED, "")
    assert acts(out) == [StopGroup("web")]
    (report,) = member.reports()
    assert report.barred
    assert report.state is GroupState.STOPPED


def test_a_failure_is_forgotten_after_its_time(member: OwnGroups) -> None:
    running(member)
    for now in (NOW + 1, NOW + 2):
        member.reported(now, "web", GroupState.FAILED, "")
        member.reported(now, "web", GroupState.STOPPED, "")
        member.reported(now, "web", GroupState.STARTED, "")
    assert member.groups["web"].barred
    member.expire(max(member.deadlines()))
    assert not member.groups["web"].barred


def fail_until_barred(member: OwnGroups, now: float) -> None:
    for _ in range(2):
        member.order(now, ("web",), ())
        member.reported(now, "web", GroupState.STARTED, "")
        member.reported(now, "web", GroupState.FAILED, "")
        member.reported(now, "web", GroupState.STOPPED, "")
    assert member.groups["web"].barred


def test_each_failure_waits_longer_than_the_one_before(member: OwnGroups) -> None:
    running(member)
    member.reported(NOW, "web", GroupState.FAILED, "")
    member.reported(NOW, "web", GroupState.STOPPED, "")
    now, waits = NOW, []
    for _ in range(4):
        fail_until_barred(member, now)
        (until,) = member.deadlines()
        waits.append((until - now) / member.groups["web"].spec.failure_timeout)
        member.expire(until)
        now = until
    assert waits == [1, 2, 4, 4]


def test_where_it_failed_it_is_doubtful_until_it_has_run_there_for_its_time(member: OwnGroups) -> None:
    running(member)
    fail_until_barred(member, NOW)
    (until,) = member.deadlines()
    member.expire(until)
    (report,) = member.reports()
    assert (report.barred, report.doubtful) == (False, True)
    member.order(until, ("web",), ())
    member.reported(until, "web", GroupState.STARTED, "")
    assert not member.reports()[0].doubtful, "what runs is not moved for it"
    (proven,) = member.deadlines()
    member.expire(proven)
    member.order(proven, (), ())
    member.reported(proven, "web", GroupState.STOPPED, "")
    assert not member.reports()[0].doubtful


def test_an_operator_who_mended_it_ends_the_doubt(member: OwnGroups) -> None:
    running(member)
    fail_until_barred(member, NOW)
    member.cleanup(NOW, "web")
    assert not member.reports()[0].doubtful


def test_orders_end_with_the_epoch(member: OwnGroups) -> None:
    running(member)
    out = next_step(member)
    member.new_epoch()
    member.reported(NOW, "web", GroupState.STARTED, "")
    member.reported(NOW, "web", GroupState.FAILED, "")
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert StartGroup("web") not in out.effects(), "it may be started elsewhere by now"


def test_what_is_on_its_way_is_told_at_once_in_a_new_epoch_and_never_as_stopped(member: OwnGroups) -> None:
    member.order(NOW, ("web",), ())
    for order, state in ((("web",), GroupState.STARTING), ((), GroupState.STOPPING)):
        member.order(NOW, order, ())
        out = next_step(member)
        member.new_epoch()
        assert acts(out) == []
        assert (member.probed, member.report("web").state) == (True, state)


def test_a_stop_that_never_ends_is_a_failed_stop(member: OwnGroups) -> None:
    running(member)
    member.give_up(NOW, "the quorum is lost")
    member.expire(NOW + WEB.stop_timeout + STOP_GRACE - 0.1)
    assert not member.stop_failed
    member.expire(NOW + WEB.stop_timeout + STOP_GRACE)
    assert member.stop_failed == ["web"]


def test_a_failed_stop_is_tried_again_when_an_operator_says_so(member: OwnGroups) -> None:
    running(member)
    member.give_up(NOW, "")
    member.reported(NOW, "web", GroupState.STOP_FAILED, "busy")
    out = next_step(member)
    member.order(NOW, (), ())
    assert acts(out) == []
    member.cleanup(NOW, "web")
    assert acts(out) == [StopGroup("web")]


def test_giving_up_stops_groups_of_every_state() -> None:
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,))
    out = next_step(member)
    member.give_up(NOW, "the quorum is lost")
    assert acts(out) == [StopGroup("web")]


def test_what_may_only_be_kept_is_not_started_again(member: OwnGroups) -> None:
    running(member)
    out = next_step(member)
    member.order(NOW, (), ("web",))
    assert acts(out) == []
    member.reported(NOW, "web", GroupState.FAILED, "it died")
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert acts(out) == [StopGroup("web")]
    assert not member.groups["web"].barred
    member.order(NOW, ("web",), ())
    assert acts(out) == [StopGroup("web"), StartGroup("web")]


def test_who_gave_a_group_up_starts_it_only_under_a_new_order(member: OwnGroups) -> None:
    running(member)
    for _ in range(2):
        member.reported(NOW, "web", GroupState.FAILED, "")
        member.reported(NOW, "web", GroupState.STOPPED, "")
        member.reported(NOW, "web", GroupState.STARTED, "")
    assert member.groups["web"].barred
    out = next_step(member)
    member.cleanup(NOW, "web")
    assert acts(out) == [], "it may run elsewhere by now"
    member.order(NOW, ("web",), ())
    assert acts(out) == [StartGroup("web")]


def test_what_someone_took_from_a_running_group_may_be_put_back_only_under_an_order(member: OwnGroups) -> None:
    assert not member.may_mend("web"), "it is stopped"
    member.order(NOW, ("web",), ())
    assert not member.may_mend("web"), "it is starting"
    member.reported(NOW, "web", GroupState.STARTED, "")
    assert member.may_mend("web")
    member.hands_off = True
    assert not member.may_mend("web"), "someone works on it"
    member.hands_off = False
    member.void_orders()
    assert not member.may_mend("web"), "the epoch ended"


def test_a_group_that_may_only_be_kept_is_not_mended(member: OwnGroups) -> None:
    running(member)
    member.order(NOW, (), ("web",))
    assert not member.may_mend("web")


def test_a_group_that_failed_in_maintenance_is_looked_at_when_that_ends(member: OwnGroups) -> None:
    running(member)
    out = next_step(member)
    member.leave_alone(True)
    member.reported(NOW, "web", GroupState.FAILED, "gone")
    assert acts(out) == []
    member.leave_alone(False)
    assert acts(out) == [Probe("web")]
    member.reported(NOW, "web", GroupState.FAILED, "gone")
    assert acts(out) == [Probe("web"), StopGroup("web")]


def test_an_order_that_came_in_maintenance_starts_nothing_after_it(member: OwnGroups) -> None:
    out = next_step(member)
    member.leave_alone(True)
    member.order(NOW, ("web",), ())
    member.leave_alone(False)
    member.reported(NOW, "web", GroupState.STOPPED, "")
    assert acts(out) == [Probe("web")]


@pytest.mark.parametrize(("begun", "told"), [(("web",), "it can't be stopped: its script is broken"), ((), "")])
def test_a_failed_stop_is_remembered_of_what_hamgr_started(begun: tuple[str, ...], told: str) -> None:
    """What it did not start has not failed: once somebody has mended its script, there is nothing to clean up."""
    member = OwnGroups("a", Outbox({}, Delivery(0.2), NOW), (WEB,), begun)
    out = next_step(member)
    member.new_epoch()
    member.reported(NOW, "web", GroupState.FAILED, "its script is broken")
    member.order(NOW, (), ())
    assert acts(out)[-1] == StopGroup("web")
    member.reported(NOW, "web", GroupState.STOP_FAILED, "its script is broken")
    assert member.report("web").failure == told


def test_a_stop_that_can_t_be_asked_for_is_no_failed_stop(member: OwnGroups) -> None:
    running(member)
    out = next_step(member)
    member.order(NOW, (), ())
    for late in range(0, 60, 5):
        member.unasked(NOW + late, NOW + 1000, "web", "no process can be made")
        member.expire(NOW + late)
    assert member.groups["web"].state is GroupState.STOPPING
    told = [
        effect.text
        for effect in out.effects()
        if isinstance(effect, Announce) and "no process can be made" in effect.text
    ]
    assert len(told) == 1, "said once"
    member.expire(NOW + 55 + WEB.stop_timeout + STOP_GRACE)
    assert member.groups["web"].state is GroupState.STOP_FAILED, "nothing was heard of it for all its time"


def test_nobody_waits_after_the_lease_for_a_stop_that_can_t_be_asked_for(member: OwnGroups) -> None:
    running(member)
    member.order(NOW, (), ())
    for late in range(0, 60, 5):
        member.unasked(NOW + late, NOW + 3, "web", "no process can be made")
    member.expire(NOW + 3 + WEB.stop_timeout + STOP_GRACE)
    assert member.groups["web"].state is GroupState.STOP_FAILED
