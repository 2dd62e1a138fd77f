"""Where a group should run."""

from __future__ import annotations

import pytest

from hamgr.core.cluster import ClusterSpec, GroupSpec, NodeSpec
from hamgr.core.placing.capacity import bundles
from hamgr.core.placing.hindrance import Candidate
from hamgr.core.placing.placement import Layout, Placing, Situation

SPEC = ClusterSpec("t", (NodeSpec("a"), NodeSpec("b"), NodeSpec("c")))


def members(*names: str, unfit: tuple[str, ...] = (), barred: tuple[str, ...] = ()) -> dict[str, Candidate]:
    return {
        name: Candidate(name, "unfit" if name in unfit else "", {"web": "barred"} if name in barred else {})
        for name in names
    }


def place(
    group: GroupSpec,
    candidates: dict[str, Candidate],
    owner: str,
    pin: str = "",
    judged: bool = True,
    goes_home: bool = True,
    **others: str,
) -> str:
    """others: groups beside it, with the node on which each runs."""
    spec = ClusterSpec("t", SPEC.nodes, (*(GroupSpec(name) for name in others), group))
    closed = frozenset() if goes_home else frozenset({"web"})
    situation = Situation(candidates, {"web": owner} if owner else {}, {"web": pin} if pin else {}, judged, closed)
    placing = Placing(Layout(spec, spec.in_placing_order(), bundles(spec), False), situation, dict(others))
    return placing.choose(group)


def test_the_first_preferred_member_gets_the_group() -> None:
    assert place(GroupSpec("web", ("b", "a")), members("a", "b", "c"), owner="") == "b"


def test_without_a_preference_the_order_of_the_file_counts() -> None:
    assert place(GroupSpec("web"), members("c", "b"), owner="") == "b"


def test_auto_failback_brings_the_group_home() -> None:
    assert place(GroupSpec("web", ("a", "b")), members("a", "b"), owner="b") == "a"


def test_without_auto_failback_it_stays() -> None:
    assert place(GroupSpec("web", ("a", "b")), members("a", "b"), owner="b", goes_home=False) == "b"


def test_standby_and_failures_move_it_away() -> None:
    group = GroupSpec("web", ("a", "b"), auto_failback=False)
    assert place(group, members("a", "b", unfit=("a",)), owner="a") == "b"
    assert place(group, members("a", "b", barred=("a",)), owner="a") == "b"


def test_a_takeover_holds_against_failback_while_its_node_can() -> None:
    group = GroupSpec("web", ("a", "b"))
    assert place(group, members("a", "b"), owner="a", pin="b") == "b"
    assert place(group, members("a", "b", unfit=("b",)), owner="a", pin="b") == "a"


def test_nobody_able_means_nowhere() -> None:
    assert place(GroupSpec("web", ("a",)), members("b", "c"), owner="") == ""


def with_health(**scores: int) -> dict[str, Candidate]:
    return {name: Candidate(name, health=score) for name, score in scores.items()}


def test_the_healthier_node_gets_the_group() -> None:
    group = GroupSpec("web", ("a", "b"))
    assert place(group, with_health(a=1, b=2), owner="a") == "b"
    assert place(group, with_health(a=2, b=2), owner="b") == "a"
    assert place(GroupSpec("web"), with_health(a=2, b=2), owner="b", goes_home=False) == "b"
    assert place(GroupSpec("web"), with_health(a=2, b=1), owner="b", goes_home=False) == "a"


def test_the_health_of_a_node_that_may_not_run_the_group_says_nothing() -> None:
    assert place(GroupSpec("web", ("a", "b")), with_health(a=1, b=1, c=9), owner="a") == "a"


def test_while_health_may_still_change_the_group_stays_and_a_free_one_goes_to_the_best() -> None:
    group = GroupSpec("web", ("a", "b"))
    assert place(group, with_health(a=1, b=2), owner="a", judged=False) == "a"
    assert place(group, with_health(a=1, b=2), owner="", judged=False) == "b"


def test_an_operators_takeover_is_stronger_than_health() -> None:
    assert place(GroupSpec("web", ("a", "b")), with_health(a=1, b=2), owner="a", pin="a") == "a"


def test_a_group_that_follows_another_has_one_place_or_none() -> None:
    group = GroupSpec("web", ("a", "b"), together_with=("db",))
    assert place(group, members("a", "b"), owner="a", db="b") == "b"
    assert place(group, members("a", "b"), owner="a", db="") == ""
    assert place(group, members("a", "b"), owner="a", pin="a", db="b") == "b"


def test_a_group_that_keeps_away_from_another_takes_the_next_best_node() -> None:
    group = GroupSpec("web", ("a", "b"), apart_from=("db",))
    assert place(group, members("a", "b"), owner="a", db="a") == "b"
    assert place(group, members("a"), owner="a", db="a") == ""


def test_groups_are_placed_behind_those_that_they_look_at() -> None:
    groups = (
        GroupSpec("mail", after=("web",)),
        GroupSpec("web", together_with=("db",)),
        GroupSpec("db"),
        GroupSpec("log", apart_from=("mail",)),
    )
    assert [g.name for g in ClusterSpec("t", SPEC.nodes, groups).in_placing_order()] == ["db", "web", "mail", "log"]


def test_a_circle_of_groups_is_named() -> None:
    groups = (GroupSpec("db"), GroupSpec("web", after=("mail",)), GroupSpec("mail", together_with=("web",)))
    with pytest.raises(ValueError, match="web and mail"):
        ClusterSpec("t", SPEC.nodes, groups).in_placing_order()


def test_a_group_stays_while_another_node_is_better_by_no_more_than_its_stickiness() -> None:
    group = GroupSpec("web", ("a", "b"), stickiness=1)
    assert place(group, with_health(a=1, b=2), owner="a") == "a"
    assert place(group, with_health(a=0, b=2), owner="a") == "b"
    assert place(group, with_health(a=2, b=1), owner="b") == "a", "home is as healthy, and it goes home"
    assert place(group, with_health(a=2, b=1), owner="b", goes_home=False) == "b"
    assert place(group, with_health(a=1, b=2), owner="") == "b", "a group that runs nowhere sticks to nothing"


def test_where_it_failed_it_is_tried_again_only_when_no_other_node_can_run_it() -> None:
    group = GroupSpec("web", ("a", "b"))
    failed = Candidate("a", health=2, doubtful=frozenset({"web"}))
    assert place(group, {"a": failed, "b": Candidate("b")}, owner="b") == "b"
    assert place(group, {"a": failed, "b": Candidate("b")}, owner="") == "b"
    assert place(group, {"a": failed}, owner="") == "a"
    assert place(group, {"a": failed, "b": Candidate("b")}, owner="a") == "a", "what runs there now works"
    assert place(group, {"a": failed, "b": Candidate("b")}, owner="b", pin="a") == "a"


def test_a_disabled_group_runs_nowhere() -> None:
    assert place(GroupSpec("web", enabled=False), members("a", "b"), owner="a", pin="a") == ""
