"""The maintenance of a node, a group and the network: what operators are told, and that the checks see a broken rule.

The stories are in tests/scenarios/maintenance-*.
"""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path

import pytest

from hamgr.client.words import advice, first_line
from hamgr.core.cluster import ClusterSpec, GroupSpec, NodeSpec, Placement, Timing
from hamgr.core.events import Verb
from hamgr.core.messages import ViewUpdate
from hamgr.core.node import Node
from hamgr.core.reign.watchdogs import Watchdogs
from hamgr.core.status import Status
from hamgr.core.votes.support import Support
from hamgr.links.convert import body_in, body_out
from hamgr.sim.conditions import CALM
from hamgr.sim.faults import Fault, apply, begin
from hamgr.sim.run import plan, run
from hamgr.sim.scenario import play, read
from hamgr.sim.shape import LINKS, Wanted
from hamgr.sim.world import World
from hamgr.state.json_format import state_from_json, state_to_json
from hamgr.v1 import cluster_pb2 as pb

TIMING = Timing(keepalive=1.0, warntime=2.0, deadtime=3.0, initdead=6.0, lease=6.5, settle=0.5)
GROUPS = (GroupSpec("db"), GroupSpec("web", after=("db",)))
PAIR = ClusterSpec("t", tuple(map(NodeSpec, "ab")), GROUPS, TIMING, LINKS, arbiter=True)
ON, OFF = Verb.PART_MAINTENANCE_ON, Verb.PART_MAINTENANCE_OFF
REASON = "group web is in maintenance (hamgr maintenance off --group web)"


def after(*lines: str, spec: ClusterSpec = PAIR) -> World:
    world = World(spec, CALM, 1)
    begin(world, (), spec.names)
    world.engine.run_until(8.0)
    for line in lines:
        apply(world, Fault(0.0, tuple(line.split())))
        world.engine.run_until(world.engine.now + 12.0)
    return world


def answer(world: World, verb: Verb, node: str = "", group: str = "") -> str:
    heard: list[str] = []
    world.operators.ask(verb, node, group, "b", lambda done, text: heard.append(text if done else f"refused: {text}"))
    world.engine.run_until(world.engine.now + 4.0)
    (text,) = heard
    return text


def node_of(world: World, name: str) -> Node:
    process = world.machines[name].process
    assert process is not None
    return process.node


def status(world: World, name: str) -> Status:
    return node_of(world, name).status(world.machines[name].local_now())


def test_all_refusals_and_explanations_give_one_reason() -> None:
    world = after("maintain web on")
    moves = [(Verb.TAKEOVER, "b", "web"), (Verb.TAKEOVER, "b", "db"), (Verb.STANDBY, "a"), (Verb.STANDBY, "a", "local")]
    for request in [*moves, (Verb.PUSH,)]:
        text = answer(world, *request)
        assert text.startswith("refused")
        assert REASON in text
    assert [status(world, name).groups[1].why for name in "ab"] == [(REASON,)] * 2


def test_the_status_is_true_while_hamgrd_is_stopped_there() -> None:
    world = after("maintain a on")
    assert first_line(status(world, "b")) == "t: in maintenance: node a, group db, group web"
    assert advice(status(world, "b")) == ["when the work is done: hamgr maintenance off --node a"]
    world = after("maintain a on", "leave a")
    assert "group web is unknown" in first_line(status(world, "b"))
    assert answer(world, OFF, "a").startswith("refused: hamgr can't probe the groups on a")


@pytest.mark.parametrize("proof", ["fence-ack a", "fence a"])
def test_a_node_that_left_groups_behind_stays_off_for_the_next_coordinator(proof: str) -> None:
    world = after("maintain a on", "leave a", "power-off a", proof, "maintain a off")
    assert world.checker.owners("web") == ["b"]


def test_without_a_lease_the_guard_leaves_the_groups_only_while_hamgrd_lives() -> None:
    world = after("maintain a on", "fence-mode a fail", "cut a arbiter", "cut a b")
    leases, now = node_of(world, "a").leases, world.machines["a"].local_now()
    assert leases.quorum_lost
    assert now + TIMING.keepalive < (leases.guarded_until(now) or 0.0) <= now + TIMING.lease


def test_each_end_names_what_stays() -> None:
    world = after("maintain a on", "maintenance on")
    assert answer(world, Verb.NETWORK_MAINTENANCE_OFF).startswith("refused")
    assert "still in maintenance: node a" in answer(world, Verb.MAINTENANCE_OFF)
    assert answer(world, OFF, group="web") == "refused: node a is in maintenance (hamgr maintenance off --node a)"


def test_an_empty_name_never_means_the_whole_cluster() -> None:
    assert answer(after(), ON).startswith("refused")


def test_a_group_that_a_human_started_unnoticed_is_named_in_the_farewell() -> None:
    world = after("maintain web on")
    world.maintainers.by_hand("web", "b")
    world.operators.ask(Verb.LEAVE, at="b")
    world.engine.run_until(world.engine.now + 4.0)
    assert node_of(world, "a").stored.left_with("web") == ["b"]


def test_no_group_displaces_one_in_maintenance() -> None:
    big = GroupSpec("db", ("b", "a"), priority=9, needs=(("memory", 1),))
    nodes = tuple(NodeSpec(name, capacity=(("memory", 1),)) for name in "ab")
    for web in (GroupSpec("web", needs=big.needs), GroupSpec("web", apart_from=("db",))):
        world = after("maintain web on", spec=dataclasses.replace(PAIR, nodes=nodes, groups=(big, web)))
        assert answer(world, Verb.TAKEOVER, "a", "db").startswith("refused")


def test_rebalancing_moves_the_others() -> None:
    groups = tuple(GroupSpec(name, placement=Placement.SPREAD) for name in ("db", "web"))
    for stays, moves in (("db", "web"), ("web", "db")):
        lines = ("standby b", "online b", f"maintain {stays} on", "rebalance")
        world = after(*lines, spec=dataclasses.replace(PAIR, groups=groups))
        assert (world.checker.owners(stays), world.checker.owners(moves)) == (["a"], ["b"])


@pytest.mark.parametrize(("module", "who"), [("heartbeats", "b"), ("tiebreak.decide", "the arbiter")])
def test_an_older_version_allows_only_the_plain_one(monkeypatch: pytest.MonkeyPatch, module: str, who: str) -> None:
    monkeypatch.setattr(f"hamgr.core.{module}.REVISION", 0)
    world = after()
    for request in ((ON, "a"), (ON, "", "web"), (Verb.NETWORK_MAINTENANCE_ON,)):
        assert answer(world, *request).startswith(f"refused: {who} may run an older hamgr")
    assert answer(world, Verb.MAINTENANCE_ON) == "maintenance is on"


def test_a_node_that_is_off_is_remembered_as_upgraded() -> None:
    assert answer(after("power-off a"), ON, group="web").startswith("group web is in maintenance")


def test_disk_and_wire_keep_it_and_an_older_reader_sees_no_clean_farewell() -> None:
    state = node_of(after("maintain a on", "leave a", "maintain network on"), "b").stored
    assert (state.left_with("web"), state.spared) == (["a"], ("b",))
    text, (_field, body) = state_to_json(state), body_out(ViewUpdate(state))
    assert state_from_json(text) == state
    assert body_in(pb.Packet(view_update=body)) == ViewUpdate(state)
    assert json.loads(text)["roster"][0][2:] == ["member", 0]
    assert body.state.roster[0].standing == pb.STANDING_MEMBER


def test_an_override_counts_on_no_watchdog() -> None:
    """It may have missed that a quorum spared the node."""
    nodes = (NodeSpec("a"), NodeSpec("b", 0, 3.0), *map(NodeSpec, "cde"))
    spec = ClusterSpec("t", nodes, (GroupSpec("web", stop_timeout=1.0),), TIMING, LINKS)
    lines = ("power-off c", "power-off d", "power-off e", "override a", "standby a force", "kill b", "online a", "heal")
    world = after(*lines, spec=spec)
    assert "waits for b to be off" in status(world, "a").groups[0].waits[0]


@pytest.mark.parametrize(
    ("scenario", "part", "method"),
    [("network-begin-unnoticed", Support, "known_to_quorum"), ("network-end-missed", Watchdogs, "take_back")],
)
def test_a_missing_step_is_seen(monkeypatch: pytest.MonkeyPatch, scenario: str, part: type, method: str) -> None:
    monkeypatch.setattr(part, method, lambda *_: True)
    assert play(read(Path(__file__).parent.parent / "scenarios" / f"maintenance-{scenario}")).failure


@pytest.mark.parametrize("seed", range(1, 13))
def test_random_maintenances_break_no_promise(seed: int) -> None:
    assert run(plan(seed, Wanted(nodes=2 + seed % 2, watchdog=seed > 6, maintenance=True))).failure is None


@pytest.mark.parametrize("trouble", ["disk-ok b", "disk-slow b", "cut a->b", "disk-full b"])
def test_a_group_that_was_moved_by_hand_is_not_started_twice_when_the_whole_maintenance_ends(trouble: str) -> None:
    world = after("maintenance on", spec=dataclasses.replace(PAIR, groups=(GroupSpec("web"), GroupSpec("db"))))
    for service in world.machines["a"].services.values():
        service.stop_by_hand()
    world.engine.run_until(world.engine.now + 12.0)
    world.machines["b"].services["web"].start_by_hand()
    for line in (trouble, "maintenance off a"):
        apply(world, Fault(0.0, tuple(line.split())))
    world.engine.run_until(world.engine.now + 90.0)  # two owners are a violation
    assert len(world.checker.owners("web")) == 1
    assert world.checker.owners("db"), "hamgr manages the groups again"
