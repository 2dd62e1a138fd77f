"""What operators are told of a standby or a takeover before it happens is what comes of it."""

from __future__ import annotations

import itertools
from dataclasses import replace

from hypothesis import given, settings
from hypothesis import strategies as some
from wholenodes import Cluster

from hamgr.core.cluster import GroupSpec
from hamgr.core.effects import Reply
from hamgr.core.events import GroupUnready, OperatorAsked, Verb
from hamgr.core.placing.capacity import bundles
from hamgr.drill.handovers import in_the_way

NAMES = ("db", "web", "mail")
REQUESTS = itertools.count(1)


@some.composite
def groups(draw: some.DrawFn) -> tuple[GroupSpec, ...]:
    """Each may look at those before it, or all need room. With both, who is stopped first decides who finds a place."""
    found: list[GroupSpec] = []
    kinds = draw(some.sampled_from([("",), ("", "", "together_with", "apart_from", "after")]))
    most = 2 if len(kinds) == 1 else 0
    for name in NAMES:
        ties = {other.name: draw(some.sampled_from(kinds)) for other in found}
        found.append(
            GroupSpec(
                name,
                nodes=tuple(draw(some.lists(some.sampled_from("abc"), unique=True, min_size=1))),
                auto_failback=draw(some.booleans()),
                priority=draw(some.integers(1, 3)),
                needs=(("memory", draw(some.integers(0, most))),),
                together_with=tuple(other for other, tie in ties.items() if tie == "together_with"),
                apart_from=tuple(other for other, tie in ties.items() if tie == "apart_from"),
                after=tuple(other for other, tie in ties.items() if tie == "after"),
            )
        )
    return tuple(found)


memory = some.fixed_dictionaries({name: some.integers(0, 4) for name in "abc"})


def begun(specs: tuple[GroupSpec, ...], memory: dict[str, int], unready: set[tuple[str, str]]) -> Cluster:
    cluster = Cluster(*specs, memory=memory)
    cluster.run(3.0)
    for node, group in sorted(unready):
        cluster.post(node, GroupUnready(group, "its data is old"))
    cluster.run(1.0)
    return cluster


def ask(cluster: Cluster, verb: Verb, node: str, group: str = "", force: bool = False) -> Reply:
    cluster.replies.clear()
    cluster.post("a", OperatorAsked(next(REQUESTS), verb, node, group, force=force))
    cluster.run(2.0)
    (reply,) = cluster.replies
    return reply


def owners(cluster: Cluster) -> dict[str, list[str]]:
    return {name: cluster.owners(name) for name in NAMES}


unready = some.sets(some.tuples(some.sampled_from("abc"), some.sampled_from(NAMES)), max_size=3)


@settings(max_examples=150, deadline=None)
@given(groups(), memory, unready, some.sampled_from("abc"))
def test_a_standby_stops_nothing_for_good_or_is_refused(
    specs: tuple[GroupSpec, ...], memory: dict[str, int], unready: set[tuple[str, str]], node: str
) -> None:
    cluster = begun(specs, memory, unready)
    before = owners(cluster)
    reply = ask(cluster, Verb.STANDBY, node)
    if not reply.done:
        assert owners(cluster) == before
        reply = ask(cluster, Verb.STANDBY, node, force=True)
        stopped = [name for name, there in owners(cluster).items() if before[name] and not there]
        assert stopped, "it was refused for nothing"
        assert all(f"{name}: " in reply.text or f"{name} does not run" in reply.text for name in stopped), reply
    else:
        assert [name for name, there in owners(cluster).items() if before[name] and not there] == []


@settings(max_examples=150, deadline=None)
@given(groups(), memory, unready, some.sampled_from("abc"), some.sampled_from(NAMES))
def test_a_takeover_that_is_done_brings_the_group_and_a_refused_one_moves_nothing(
    specs: tuple[GroupSpec, ...], memory: dict[str, int], unready: set[tuple[str, str]], node: str, group: str
) -> None:
    cluster = begun(specs, memory, unready)
    before = owners(cluster)
    reply = ask(cluster, Verb.TAKEOVER, node, group)
    after = owners(cluster)
    if not reply.done:
        assert after == before
        return
    assert after[group] in ([node], []), reply
    if not after[group]:
        assert any(not after[leader] for leader in next(spec for spec in specs if spec.name == group).after)


@settings(max_examples=100, deadline=None)
@given(groups(), unready, some.sampled_from("abc"))
def test_where_every_group_has_a_reserve_all_goes_on_when_a_node_dies(
    specs: tuple[GroupSpec, ...], unready: set[tuple[str, str]], node: str
) -> None:
    specs = tuple(replace(spec, together_with=(), apart_from=(), after=(), needs=()) for spec in specs)
    cluster = begun(specs, {}, unready)
    before = owners(cluster)
    alone = next(one for one in cluster.nodes.values() if one.coordinator is not None).without_reserve()
    cluster.off.add(node)
    cluster.run(10.0)
    stopped = [name for name, there in owners(cluster).items() if before[name] == [node] and not there]
    single = [spec.name for spec in specs if len(spec.nodes) == 1]
    assert stopped == [name for name in NAMES if before[name] == [node] and (name in alone or name in single)]


@settings(max_examples=40, deadline=None)
@given(groups(), memory, unready, some.sampled_from("abc"), some.sampled_from(NAMES))
def test_a_hand_over_that_a_drill_allows_moves_no_other_group_and_leaves_all_as_it_was(
    specs: tuple[GroupSpec, ...], memory: dict[str, int], unready: set[tuple[str, str]], node: str, group: str
) -> None:
    cluster = begun(specs, memory, unready)
    before = owners(cluster)
    leader = next(one for one in cluster.nodes.values() if one.coordinator is not None)
    along = [name for name in bundles(leader.spec)[group].names if before[name]]
    if before[group] in ([], [node]) or leader.spec.group(group).together_with:
        return
    if in_the_way(leader.coordinator, group, along, node):
        return
    assert ask(cluster, Verb.TAKEOVER, node, group).done
    assert owners(cluster) == before | {name: [node] for name in along}
    assert ask(cluster, Verb.TAKEOVER, before[group][0], group).done
    assert ask(cluster, Verb.RELEASE, "", group).done
    assert owners(cluster) == before
