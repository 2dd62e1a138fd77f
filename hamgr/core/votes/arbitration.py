"""A node's side of the arbiter: what it reports, and what it takes from the answers.

An arbiter may lose its record, and learn from the nodes what it must not do again (`hamgr.core.tiebreak.decide`). So
what it once said holds as long as nobody says more: its vote, or its word that it has stored something, counts together
with what nodes said *before it was asked*. For whoever told us so before we asked an arbiter that still knew, tells the
same to any later one, which then votes above that epoch and has that state. What a node says later counts with an
arbiter that is asked again (`Arbitration.confirm`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState, Stamp, newest
from hamgr.core.effects import AskArbiter, Kind
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import MICROSECOND, ArbiterAnswer, ArbiterReport, microseconds
from hamgr.core.peers.membership import Membership
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.election import Claim, Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.quorum import arbiter_voted

UNREACHED = 30.0
"""Seconds after the start in which the network may come up before it is told that nobody answers."""


def counts(state: ClusterState, store: str) -> bool:
    """May a vote that is kept in this store be counted, by who knows this state?"""
    return not state.next_arbiter and state.arbiter in ("", store)


@dataclass(eq=False, repr=False)
class Arbitration:
    """What this node knows of the arbiter. detail: why it is lost, or why it refused."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _condition: Condition
    _election: Election
    _own_groups: OwnGroups
    _leadership: Leadership
    _staged: StagedConfigs
    _catchup: CatchUp
    _membership: Membership

    def __post_init__(self) -> None:
        self.said: ArbiterAnswer | None = None
        """Its last answer, be it the cluster's arbiter or another one."""
        self.where = ""
        self.answered_at = float("-inf")
        self._asked_us = 0
        self.connected = False
        self.detail = "no answer yet"
        self.refused_epoch = 0
        self.granted = (0, "")
        """The epoch whose vote it gave us last, and why, in its own words ("" if it does not say)."""
        self._granting: ArbiterAnswer | None = None
        self._seen: dict[str, int] = {}
        """By the arbiter's identity: the latest epoch whose vote it said to have given."""
        self._told_foreign = ""
        self._undead: tuple[str, ...] = ()
        self._told_unreached = False

    @property
    def answer(self) -> ArbiterAnswer | None:
        """The last answer of the cluster's arbiter, as far as we know which one that is."""
        return self.answer_for(newest(self._disk.state, self._election.merged))

    def answer_for(self, state: ClusterState) -> ArbiterAnswer | None:
        """The last answer, if it counts for who knows this state."""
        said = self.said
        return said if said is not None and counts(state, said.store) else None

    def usable(self, now: float) -> bool:
        if not self.connected or self.answer is None:
            return False
        return self.answer.voter and now - self.answered_at < self._me.spec.timing.deadtime

    @property
    def _vote_seen(self) -> int:
        """What the cluster's arbiter must still know. Another one's votes are no sign that it forgot some."""
        store = self._store
        if not store and self.connected and self.said is not None:
            store = self.said.store
        return self._seen.get(store, 0)

    @property
    def _store(self) -> str:
        return self._disk.state.next_arbiter or self._disk.state.arbiter

    def why(self, epoch: int) -> str:
        """Why we got its vote of this epoch; "" if we did not, or it did not say."""
        return self.granted[1] if self.granted[0] == epoch else ""

    def last_heard(self, now: float) -> dict[str, str]:
        """For people: what it knew of the lost nodes when it gave us its vote, as the facts of an announcement."""
        if (answer := self._granting) is None:
            return {}
        since_ms = round((now - answer.echo_us * MICROSECOND) * 1000)
        facts = {
            "arbiter_silent_ms": " ".join(f"{one.node}:{since_ms + one.before_ms}" for one in answer.heard),
            "hung_up": " ".join(one.node for one in answer.heard if one.hung_up),
        }
        return {name: fact for name, fact in facts.items() if fact}

    def report(self, now: float) -> None:
        if not self._me.spec.arbiter:
            return
        self._asked_us = microseconds(now)
        election = self._election
        claim = election.claim
        state = ClusterState()
        if self.said is None or not self.connected or self.said.stored < self._disk.state.stamp:
            state = self._disk.state
        self._outbox.at_once(
            AskArbiter(
                ArbiterReport(
                    sent_us=self._asked_us,
                    epoch=election.epoch,
                    coordinator=election.following,
                    initialised=election.initialised,
                    claim=claim.epoch if claim is not None and claim.arbiter_asked else 0,
                    alive=tuple(
                        name
                        for name in self._me.spec.names
                        if name == self._me.name or self._membership.peers[name].heard
                    ),
                    health=self._condition.health,
                    load=self._own_groups.load,
                    state=state,
                    nodes=self._me.spec.names,
                    tie_breaker=self._me.spec.tie_breaker,
                    deadtime=self._me.spec.timing.deadtime,
                    settle=self._me.spec.timing.settle,
                    vote_seen=self._vote_seen,
                    votes=tuple(one.votes for one in self._me.spec.nodes),
                    arbiter_votes=self._me.spec.electorate.arbiter,
                    store=self._store,
                    stored=self._disk.state.stamp,
                    config=self._me.config,
                    applied=self._staged.applied,
                )
            )
        )

    def confirm(self, now: float, known_to_nodes: Callable[[Stamp], bool]) -> None:
        """Ask again at once, if what the arbiter said before may have to count with what a node said since.

        known_to_nodes: a majority of the nodes has this cluster state on disk, without any arbiter."""
        if not self.connected or self._agenda.beats:
            return  # with the heartbeat it is asked as well
        claim, reign = self._election.claim, self._leadership.coordinator
        if claim is not None:
            if claim.arbiter_us and claim.newest_us > self._asked_us:
                self.report(now)
            return
        spoke = any(at > self._asked_us for at in self._spoke())
        if spoke and reign is not None and not known_to_nodes(reign.draft.published.stamp):
            self.report(now)

    def _spoke(self) -> list[int]:
        """When each node said last that something is on its disk, or came to ours."""
        return [self._disk.said_us, *(peer.said_us for peer in self._membership.peers.values())]

    def answered(self, now: float, answer: ArbiterAnswer, where: str = "") -> None:
        if self.said is not None and answer.echo_us < self.said.echo_us:
            return
        if answer.echo_us > microseconds(now):
            return
        stored_before = self.said.stored if self.said is not None else Stamp()
        since = self.said.echo_us if self.said is not None else 0
        self.said, self.where = answer, where
        self.answered_at = now
        if not self.connected:
            self.connected = True
            self._outbox.tell(Kind.ARBITER_UP, f"the arbiter answers{f' ({where})' if where else ''}")
            self._agenda.decide_anew()
        self.detail = answer.refused
        self._seen[answer.store] = max(self._seen.get(answer.store, 0), answer.vote_epoch)
        if self.answer is None:
            self._foreign(answer)
            return
        self._told_foreign = ""
        self._tell_of_the_undead(answer)
        if answer.stored != stored_before or any(since < at <= answer.echo_us for at in self._spoke()):
            self._agenda.decide_anew()
        claim = self._election.claim
        if claim is not None and arbiter_voted(answer, self._me.name, claim.epoch):
            claim.arbiter_granted(answer.echo_us)
            self.granted, self._granting = (claim.epoch, answer.why), answer
            self._catchup.learns(answer.state)
        elif claim is not None and claim.arbiter_asked and answer.refused:
            self._refused(now, claim, answer)
        elif answer.voter and self._election.initialised:
            self._leadership.later_epoch(now, answer.epoch)

    def _tell_of_the_undead(self, answer: ArbiterAnswer) -> None:
        if self._leadership.coordinator is None:
            return
        for name in answer.undead:
            if name in self._me.spec.names and name not in self._undead:
                text = (
                    f"{name} counts as off, but the arbiter hears from it that it runs groups:"
                    f" its fence device lied, or somebody ran `hamgr fence ack {name}` while it was on;"
                    " switch it off, and check the data"
                )
                self._outbox.tell(Kind.SPLIT_BRAIN, text, name)
        self._undead = answer.undead

    def _foreign(self, answer: ArbiterAnswer) -> None:
        """Votes that are kept elsewhere say nothing: two stores could vote for two."""
        state = newest(self._disk.state, self._election.merged)
        self.detail = (
            f"{state.next_arbiter} takes the place of {state.arbiter or 'none'}; until that is done no arbiter counts"
            if state.next_arbiter
            else f"{answer.store or 'an arbiter without an identity'} is not the cluster's arbiter,"
            f" which is {state.arbiter};"
            " to use it from now on: hamgr arbiter accept"
        )
        if answer.store != self._told_foreign and not state.next_arbiter:
            self._told_foreign = answer.store
            self._outbox.tell(Kind.WARNING, f"the arbiter's vote does not count: {self.detail}", self._me.name)

    def _refused(self, now: float, claim: Claim, answer: ArbiterAnswer) -> None:
        if self.refused_epoch != claim.epoch:
            self.refused_epoch = claim.epoch
            self._outbox.tell(
                Kind.VOTE_REFUSED, f"the arbiter refuses epoch {claim.epoch}: {answer.refused}", self._me.name
            )
        if answer.epoch >= claim.epoch:
            # This epoch's vote is gone; a later one is asked for after a pause.
            self._leadership.later_epoch(now, answer.epoch)
            self._election.give_up(now)

    def expire(self, now: float) -> None:
        deadtime = self._me.spec.timing.deadtime
        if self.connected and now - self.answered_at >= deadtime:
            self.lost(now, f"no answer for {deadtime:g} s")

    def lost(self, now: float, reason: str) -> None:
        if self.connected:
            self._outbox.tell(Kind.ARBITER_LOST, f"the arbiter is lost: {reason}")
            self._agenda.decide_anew()
        elif self.said is None and not self._told_unreached and now >= self._me.started_at + UNREACHED:
            self._told_unreached = True
            self._outbox.tell(
                Kind.ARBITER_LOST, f"the arbiter was never reached since {self._me.name} started: {reason}"
            )
        self.connected = False
        self.detail = reason
