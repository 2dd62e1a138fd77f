"""Whatever an operator says, to whatever node: he gets one answer, and no daemon ends."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from hamgr.core.cluster import ClusterSpec, GroupSpec, NodeSpec, Timing
from hamgr.core.events import Event, OperatorAsked, Verb
from hamgr.core.node import Node
from hamgr.core.requests.routing import PATIENCE
from hamgr.core.undo import Memory
from hamgr.sim.conditions import CALM
from hamgr.sim.faults import Fault, begin
from hamgr.sim.run import plan, run
from hamgr.sim.shape import LINKS, Wanted
from hamgr.sim.world import World

TIMING = Timing(keepalive=1.0, warntime=2.0, deadtime=3.0, initdead=6.0, lease=6.5, settle=0.5)
GROUPS = (GroupSpec("web", start_timeout=4.0, stop_timeout=4.0), GroupSpec("db", together_with=("web",)))
THREE = ClusterSpec("t", tuple(map(NodeSpec, "abc")), GROUPS, TIMING, LINKS)
TWO = dataclasses.replace(THREE, nodes=THREE.nodes[:2], two_node=True)

UP = 12.0
"""Seconds until a cluster runs its groups."""

WORDS = ("", "a", "b", "c", "web", "db", "all", "local", "foreign", "arbiter", "bü€ro", "x" * 10_000, "a b", "-", "A")
word = st.sampled_from(WORDS) | st.text(max_size=5)
words = st.lists(word, max_size=3).map(tuple)
request = st.tuples(st.sampled_from(Verb), word, word, word, words, words)


def asked(spec: ClusterSpec, requests: list[tuple[Any, ...]], *faults: Fault) -> World:
    """Each request at another node than the last, half a second apart; every one must be answered."""
    world = World(spec, CALM, 1)
    begin(world, faults, spec.names)
    world.engine.run_until(UP)
    answers: dict[int, list[str]] = {}
    for number, (verb, node, group, config, nodes, groups) in enumerate(requests):
        heard = answers[number] = []
        if verb is Verb.PUSH and not config:
            config = "none"  # only simulated nodes run a file with the digest "", which a push could name
        event = OperatorAsked(0, verb, node, group, "olivia", config, nodes, groups)
        ask(world, spec.names[number % len(spec.names)], event, heard)
        world.engine.run_until(world.engine.now + 0.5)
    world.engine.run_until(world.engine.now + PATIENCE + 10.0)
    assert all(len(heard) == 1 for heard in answers.values()), answers
    return world


def ask(world: World, at: str, event: OperatorAsked, heard: list[str]) -> None:
    """As `world.operators.ask`, which also notes what the words allow the cluster to do."""
    process = world.machines[at].process
    if process is None:
        heard.append("there is nobody to ask")
        return
    number = next(process.requests)
    world.operators.listen(process, number, lambda _done, text: heard.append(text))
    process.post(dataclasses.replace(event, request=number))


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.sampled_from([TWO, THREE]), st.lists(request, min_size=1, max_size=4))
@example(THREE, [(Verb.FENCE, "", "", "", (), ())] * 3)
@example(TWO, [(Verb.STANDBY, "", "", "", (), ())] * 3 + [(Verb.PUSH, "c", "", "", (), ())])
@example(TWO, [(Verb.CONFIRM_FENCED, "", "", "", (), ())] * 2)
def test_every_request_is_answered_and_no_daemon_ends_by_it(spec: ClusterSpec, requests: list[tuple[Any, ...]]) -> None:
    asked(spec, requests)


@pytest.mark.parametrize("verb", Verb)
@pytest.mark.parametrize("name", ["", "a", "b", "nobody"])
def test_so_it_is_while_the_node_is_alone(verb: Verb, name: str) -> None:
    alone = [Fault(6.0, ("power-off", "b"))]
    asked(TWO, [(verb, name, "", "", (name,), ())], *alone)
    without_quorum = [Fault(6.0, ("power-off", "b")), Fault(6.0, ("power-off", "c"))]
    asked(THREE, [(verb, name, "", "", (name,), ())], *without_quorum)


@pytest.mark.parametrize("seed", [0, 1, 3, 7, 8, 10])
def test_a_request_that_is_undone_leaves_nothing_behind(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each is carried out, taken back, and carried out again: the run is the same to the last packet."""
    whole = plan(seed, Wanted())
    expected = run(whole)
    undone = []

    def twice(node: Node, now: float, event: Event) -> Any:
        if node.requests.begins(event):
            before = Memory(node)
            step(node, now, event)
            before.restore()
            undone.append(event)
        return step(node, now, event)

    step = Node._step
    monkeypatch.setattr(Node, "_step", twice)
    assert run(whole).trace_hash == expected.trace_hash
    assert undone
