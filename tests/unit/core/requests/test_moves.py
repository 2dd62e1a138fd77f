"""The answer of a move says whether the group runs there; status says where it failed last, and who holds it."""

from __future__ import annotations

import pytest
from wholenodes import Cluster

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.durable import Durable
from hamgr.core.effects import Effect, Probe, Reply, StartGroup, StopGroup
from hamgr.core.events import OperatorAsked, ResourceReported, Verb
from hamgr.core.messages import Forward, ForwardReply, Packet
from hamgr.core.node import Node
from hamgr.core.status import GroupStatus

WORDS = "web start: port 80 is in use"
NOON = 1_800_000_000.0


class Services(Cluster):
    """web runs on a; on the nodes in `broken` it does not start."""

    def __init__(self) -> None:
        self.broken: set[str] = set()
        self.hangs = False
        """What is to be stopped takes its time."""
        self._asked = 0
        super().__init__(GroupSpec("web", nodes=("a", "b", "c"), auto_failback=False, restarts=1, stop_timeout=200))
        self.run(5)
        assert self.owners("web") == ["a"]

    def _perform(self, name: str, effect: Effect) -> None:
        if isinstance(effect, StartGroup) and name in self.broken:
            self._at(0.005, name, ResourceReported("web", GroupState.FAILED, WORDS, NOON + self.now))
            return
        if not (isinstance(effect, StopGroup) and self.hangs):
            super()._perform(name, effect)

    def ask(self, at: str, verb: Verb, node: str = "", group: str = "web") -> Reply:
        self.replies.clear()
        self._asked += 1
        self.post(at, OperatorAsked(self._asked, verb, node, group, "olivia"))
        self.run(5)
        (reply,) = self.replies
        return reply

    def web(self, at: str) -> GroupStatus:
        return self.nodes[at].status(self.now).groups[0]


@pytest.mark.parametrize("at", ["a", "b", "c"])
def test_a_takeover_is_done_when_the_group_runs_there(at: str) -> None:
    cluster = Services()
    assert cluster.ask(at, Verb.TAKEOVER, "b") == Reply(1, True, "web runs on b")
    assert cluster.owners("web") == ["b"]


def test_a_takeover_that_fails_says_what_the_service_said() -> None:
    cluster = Services()
    cluster.broken.add("b")
    reply = cluster.ask("c", Verb.TAKEOVER, "b")
    assert reply == Reply(1, False, f"web does not run on b: it failed there: {WORDS}")
    assert cluster.owners("web") == ["a"]


def test_a_standby_says_where_the_groups_went() -> None:
    cluster = Services()
    assert cluster.ask("a", Verb.STANDBY, "a", "") == Reply(1, True, "a is on standby; web runs on b")


class WithBrokenScript(Cluster):
    """Nobody ever started worker; its script says neither whether it runs nor, for a long time, that it is stopped."""

    def __init__(self) -> None:
        super().__init__(GroupSpec("web", nodes=("a", "b", "c")), GroupSpec("worker", nodes=("b", "a")))
        for life, name in enumerate("abc", 10):
            self.nodes[name] = Node(self.spec, name, life, Durable(initialised=True), 0.0, begun=())

    def _perform(self, name: str, effect: Effect) -> None:
        if isinstance(effect, Probe) and effect.group == "worker":
            self._at(0.005, name, ResourceReported("worker", GroupState.FAILED, "worker: no configuration"))
        elif not (isinstance(effect, StopGroup) and effect.group == "worker"):
            super()._perform(name, effect)


def test_a_standby_does_not_wait_for_what_was_never_started() -> None:
    cluster = WithBrokenScript()
    cluster.run(5)
    assert cluster.owners("web") == ["a"]
    cluster.post("b", OperatorAsked(1, Verb.STANDBY, "a"))
    cluster.run(5)
    assert cluster.replies == [Reply(1, True, "a is on standby; web runs on b")]


def test_who_asks_for_a_standby_that_is_under_way_hears_the_same_at_its_end() -> None:
    cluster = Services()
    cluster.hangs = True
    for number in (1, 2):
        cluster.post("b", OperatorAsked(number, Verb.STANDBY, "a"))
        cluster.run(1)
    assert cluster.replies == []
    cluster.active["a"].clear()
    cluster.post("a", ResourceReported("web", GroupState.STOPPED))
    cluster.run(1)
    assert cluster.replies == [Reply(number, True, "a is on standby; web runs on b") for number in (1, 2)]


def test_every_node_tells_the_last_failure_until_somebody_cleans_up() -> None:
    cluster = Services()
    cluster.broken.add("b")
    cluster.ask("a", Verb.TAKEOVER, "b")
    for at in "abc":
        (failure,) = cluster.web(at).failures
        assert (failure.group, failure.node, failure.text) == ("web", "b", WORDS)
        assert NOON < failure.at < NOON + cluster.now
    cluster.power_off("a")
    cluster.run(10)
    assert [one.node for one in cluster.web("c").failures] == ["b"], "who is coordinator next knows it too"
    assert cluster.ask("c", Verb.CLEANUP, "b").done
    assert cluster.web("b").failures == cluster.web("c").failures == ()


def test_a_failure_on_a_node_that_is_gone_can_be_cleaned_up() -> None:
    cluster = Services()
    cluster.broken.add("b")
    cluster.ask("a", Verb.TAKEOVER, "b")
    cluster.power_off("b")
    cluster.run(5)
    assert cluster.ask("c", Verb.CLEANUP, "b").done
    assert cluster.web("a").failures == ()
    assert not cluster.ask("c", Verb.CLEANUP, "b").done


def test_a_takeover_holds_the_group_until_it_is_released() -> None:
    cluster = Services()
    cluster.ask("a", Verb.TAKEOVER, "b")
    assert [cluster.web(at).held for at in "abc"] == ["b"] * 3
    assert cluster.ask("c", Verb.RELEASE).done
    assert [cluster.web(at).held for at in "abc"] == [""] * 3
    assert cluster.ask("c", Verb.RELEASE).text == "nobody holds web: the cluster chooses its node"


@pytest.mark.parametrize(("patience", "seconds"), [(0, 55), (100, 95)])
def test_a_move_that_hangs_is_answered_before_who_asked_gives_up(patience: int, seconds: float) -> None:
    """An older node says nothing of its patience, which is 60 s."""
    cluster = Services()
    cluster.hangs = True
    a, b = cluster.nodes["a"], cluster.nodes["b"]
    request = Forward(7, "takeover", "b", "web", "olivia", patience=patience)
    cluster.deliver(Packet("b", b.incarnation, "a", a.incarnation, request))

    def answers() -> list[ForwardReply]:
        bodies = [packet.body for packet in cluster.sent if packet.to == "b"]
        return [body for body in bodies if isinstance(body, ForwardReply)]

    cluster.run(seconds - 1)
    assert answers() == []
    cluster.run(2)
    (answer,) = answers()
    assert not answer.done
    assert answer.text.startswith("web does not run yet: ")


def test_a_maintenance_that_begins_ends_the_wait() -> None:
    cluster = Services()
    cluster.hangs = True
    cluster.post("a", OperatorAsked(1, Verb.TAKEOVER, "b", "web", "olivia"))
    cluster.run(1)
    cluster.post("a", OperatorAsked(2, Verb.MAINTENANCE_ON))
    cluster.run(1)
    assert Reply(1, False, "web is not moved: a maintenance began meanwhile") in cluster.replies


def test_without_a_quorum_a_node_tells_what_failed_on_itself() -> None:
    cluster = Services()
    cluster.power_off("b")
    cluster.power_off("c")
    cluster.post("a", ResourceReported("web", GroupState.FAILED, "web monitor:\n  it is gone", NOON + cluster.now))
    (failure,) = cluster.web("a").failures
    assert (failure.node, failure.text) == ("a", "web monitor: it is gone")
