"""The way of an operator's request: one answer, whatever becomes of it on its way."""

from __future__ import annotations

from typing import Any

import pytest
from wholenodes import TIMING, Cluster

from hamgr.core.cluster import GroupSpec
from hamgr.core.effects import Effect, Fault, Persist, Reply, StandbyRecord
from hamgr.core.events import OperatorAsked, PersistFailed, Verb
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.draft import Draft
from hamgr.core.requests.routing import PATIENCE


class Asked(Cluster):
    """Three nodes, of which a is coordinator; the faults that they tell are kept."""

    def __init__(self) -> None:
        super().__init__(GroupSpec("web", nodes=("a", "b", "c")))
        self.faults: list[tuple[str, Fault]] = []
        self.full: set[str] = set()
        """Nodes whose disk takes nothing."""
        self.run(5)
        assert self.coordinators() == ["a"]

    def coordinators(self) -> list[str]:
        return [name for name, node in self.nodes.items() if node.coordinator is not None and name not in self.off]

    def _perform(self, name: str, effect: Effect) -> None:
        if isinstance(effect, Fault):
            self.faults.append((name, effect))
        super()._perform(name, effect)

    def post(self, name: str, event: Any) -> None:
        if name not in self.full:
            super().post(name, event)
            return
        for effect in self.nodes[name].step(self.now, event):
            if isinstance(effect, Persist):
                self._at(0.002, name, PersistFailed(effect.serial, "no space left"))
                break
            self._perform(name, effect)

    def ask(self, at: str, verb: Verb, node: str = "", group: str = "", seconds: float = 3.0) -> list[Reply]:
        self.replies.clear()
        self.post(at, OperatorAsked(1, verb, node, group, "olivia"))
        self.run(seconds)
        return self.replies


@pytest.mark.parametrize("at", ["a", "b"])
def test_a_fault_refuses_the_request_and_changes_nothing_else(at: str, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Asked()

    def pin(self: Draft, wanted: dict[str, str]) -> None:
        self._set_pins(wanted)
        raise ValueError("a fault of ours")

    monkeypatch.setattr(Draft, "pin", pin)
    (reply,) = cluster.ask(at, Verb.TAKEOVER, "b", "web")
    assert not reply.done
    assert "an internal error in hamgr and changed nothing" in reply.text
    ((where, fault),) = cluster.faults
    assert (where, str(fault.error)) == ("a", "a fault of ours")
    assert fault.request.startswith("`takeover web b` of olivia")
    assert fault.error.__traceback__ is not None
    assert cluster.nodes["a"].coordinator is not None
    assert cluster.nodes["a"].coordinator.draft.pinned("web") == ""
    cluster.run(5)
    assert (cluster.coordinators(), cluster.owners("web"), cluster.off) == (["a"], ["a"], set())


def test_a_fault_that_no_request_caused_comes_out(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Asked()

    def decide(*_: object) -> None:
        raise AssertionError("two owners")

    monkeypatch.setattr(Coordinator, "update_view", decide)
    with pytest.raises(AssertionError, match="two owners"):
        cluster.ask("a", Verb.TAKEOVER, "b", "web")


def test_what_may_have_ended_one_coordinator_is_not_carried_to_the_next() -> None:
    cluster = Asked()
    cluster.withheld = lambda packet: packet.sender == "a" and type(packet.body).__name__ == "ForwardReply"
    cluster.post("b", OperatorAsked(1, Verb.CLEANUP, "b", "web"))
    cluster.run(0.01)
    cluster.power_off("a")
    cluster.replies.clear()
    cluster.run(10)
    (reply,) = cluster.replies
    assert not reply.done
    assert reply.text.startswith("a got the request, but is no longer coordinator")


@pytest.mark.parametrize("at", ["a", "b"])
def test_a_request_whose_record_cannot_be_written_is_answered(at: str) -> None:
    cluster = Asked()
    cluster.full.add("a")
    (reply,) = cluster.ask(at, Verb.FENCE, "c")
    assert reply == Reply(1, False, "c is not fenced: the intent could not be recorded: no space left")
    assert cluster.off == set()


def test_two_who_ask_for_the_same_at_once_are_both_answered() -> None:
    cluster = Asked()
    for number, (verb, node) in enumerate([(Verb.STANDBY, "c"), (Verb.STANDBY, "c"), (Verb.ONLINE, "c")]):
        cluster.post("a", OperatorAsked(number, verb, node))
    cluster.run(2)
    assert [(reply.request, reply.done) for reply in cluster.replies] == [(0, False), (1, False), (2, True)]
    assert cluster.replies[0].text == "somebody ran `hamgr online c` meanwhile"


@pytest.mark.parametrize("delay", [0.0, 0.001, 0.002, 0.004, 0.008, 0.02])
def test_maintenance_on_right_after_off_leaves_nobody_without_an_answer(delay: float) -> None:
    cluster = Asked()
    assert cluster.ask("b", Verb.MAINTENANCE_ON)[0].done
    cluster.replies.clear()
    cluster.post("b", OperatorAsked(2, Verb.MAINTENANCE_OFF))
    cluster.run(delay)
    cluster.post("b", OperatorAsked(3, Verb.MAINTENANCE_ON))
    cluster.run(3)
    assert sorted(reply.request for reply in cluster.replies) == [2, 3]
    assert cluster.replies[-1].done


def test_a_request_waits_for_the_coordinator_who_is_being_chosen() -> None:
    """The end of a maintenance begins a new epoch, in which b votes before it follows."""
    cluster = Asked()
    assert cluster.ask("b", Verb.MAINTENANCE_ON)[0].done
    cluster.post("b", OperatorAsked(2, Verb.MAINTENANCE_OFF))
    while cluster.nodes["b"].election.following:
        cluster.run(0.001)
    (reply,) = cluster.ask("b", Verb.CLEANUP, "b", "web")
    assert reply.done


def test_a_request_without_any_coordinator_is_refused_before_long() -> None:
    cluster = Asked()
    for lost in "ac":
        cluster.power_off(lost)
    cluster.run(TIMING.deadtime + TIMING.lease)
    (reply,) = cluster.ask("b", Verb.CLEANUP, "b", "web", seconds=0)
    assert "follows no coordinator" in reply.text


def test_nobody_waits_for_ever() -> None:
    cluster = Asked()
    cluster.withheld = lambda packet: type(packet.body).__name__ == "ForwardReply"
    (reply,) = cluster.ask("b", Verb.CLEANUP, "b", "web", PATIENCE + 1)
    assert not reply.done
    assert "no answer from a in time" in reply.text


def test_an_answer_that_waits_for_a_record_is_not_lost_with_it() -> None:
    node = Asked().nodes["a"]
    node.outbox.emit(Persist(70, StandbyRecord(True)))
    node.outbox.emit(Reply(5, True, "done"))
    node.disk.note_barriers()
    replies = [effect for effect in node.step(6.0, PersistFailed(70, "no space left")) if isinstance(effect, Reply)]
    assert [(reply.request, reply.done) for reply in replies] == [(5, False)]
    assert "no space left" in replies[0].text
