"""Whose vote counts as the arbiter's: that of the store which the cluster state names, and of no other one.

An arbiter is one vote as long as it keeps its votes in one store. Two stores, behind one address or several, are two
votes for one seat, and each side of a partition could win with one of them. So each store has an identity, the first
one that votes is written into the cluster state, and another one takes its place in two steps: the change is proposed,
from then on nobody counts any arbiter; and it is done once nodes that are a majority without an arbiter have that on
disk, so that every later quorum knows of it.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support

PATIENCE = 60.0
"""Seconds after which a change that is not done is given back; it is still done as soon as the nodes are there."""


@dataclass(slots=True)
class _Wish:
    requester: Requester
    store: str
    until: float


@dataclass(eq=False, repr=False)
class ArbiterChange:
    """The arbiter's store in the cluster state, as the coordinator writes it."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _leadership: Leadership
    _arbitration: Arbitration
    _support: Support
    _answers: Answers

    def __post_init__(self) -> None:
        self._wish: _Wish | None = None

    def serve(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        """An operator says that the store which answers now is the cluster's arbiter from now on."""
        said, store = self._arbitration.said, forward.config
        refusal = ""
        if not self._me.spec.arbiter:
            refusal = "the configuration has no arbiter"
        elif not self._arbitration.connected or said is None:
            refusal = f"the arbiter does not answer {self._me.name}, the coordinator: {self._arbitration.detail}"
        elif not said.store:
            refusal = "the arbiter reports no identity: upgrade it"
        elif said.store != store:
            refusal = f"{store or 'none'} was asked for, and the arbiter that answers {self._me.name} is {said.store}"
        elif coordinator.draft.state.arbiter == store and not coordinator.draft.state.next_arbiter:
            self._answers.answer(requester, True, f"{store} is the cluster's arbiter already")
            return
        elif not self._support.electorates.is_quorum(self._support.deciding_nodes()):
            votes = self._support.electorate.count(self._support.deciding_nodes())
            refusal = (
                f"the nodes must be a majority without any arbiter: {votes} votes are here,"
                f" {self._support.electorate.majority} are needed"
            )
        if refusal:
            self._answers.answer(requester, False, refusal)
            return
        who = forward.operator or "an operator"
        before = coordinator.draft.state.arbiter or "none"
        text = f"{store} becomes the arbiter in place of {before} ({who}); none counts meanwhile"
        self._outbox.tell(Kind.ARBITER_CHANGED, text, operator=forward.operator, store=store)
        coordinator.draft.amend(next_arbiter=store)
        self._wish = _Wish(requester, store, now + PATIENCE)
        self._agenda.decide_anew()

    def settle(self, coordinator: Coordinator) -> None:
        """Write down the first store that votes; do a change that enough nodes know of."""
        said = self._arbitration.said
        if coordinator.draft.state.next_arbiter:
            state = coordinator.draft.published
            if state.next_arbiter == coordinator.draft.state.next_arbiter and self._support.stored_by_nodes(
                state.stamp
            ):
                coordinator.draft.amend(arbiter=coordinator.draft.state.next_arbiter, next_arbiter="")
                text = f"{coordinator.draft.state.arbiter} is the cluster's arbiter"
                self._outbox.tell(Kind.ARBITER_CHANGED, text, store=coordinator.draft.state.arbiter)
                self._agenda.decide_anew()
                if self._wish is not None and self._wish.store == coordinator.draft.state.arbiter:
                    self._answer(True, text)
        elif (
            not coordinator.draft.state.arbiter
            and said is not None
            and self._arbitration.connected
            and said.voter
            and said.store
        ):
            coordinator.draft.amend(arbiter=said.store)
            self._agenda.decide_anew()

    def pulse(self, now: float) -> None:
        """Once a keepalive: who asked is not left without an answer."""
        if self._wish is not None and self._leadership.coordinator is None:
            self._answer(False, "the coordinator was lost meanwhile: look at `hamgr status`")
        elif self._wish is not None and now >= self._wish.until:
            self._answer(False, "not enough nodes have stored it yet; it is done as soon as they have")

    def _answer(self, done: bool, text: str) -> None:
        wish, self._wish = self._wish, None
        if wish is not None:
            self._answers.answer(wish.requester, done, text)
