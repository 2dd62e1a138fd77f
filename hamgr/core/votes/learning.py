"""How a node with a new or wiped state directory comes to vote again, in no epoch in which it may have voted before.

The votes that its last life gave are forgotten here. One of an epoch that was *won* by it is known to each of the
winner's other voters, for they voted in that epoch too. So it asks so many that every quorum it can have been part of
has one of them, and votes above the highest epoch that they know of.

One of an epoch that is *yet to be won* may be known to nobody who can be asked: its claimant is out of reach, and those
whose votes that one still needs give them after they have told us. But a claimant counts a vote only while it hears the
life that gave it, which is a `mutual_time` after the end of that life at most, and drops all when it was paused. So
nobody is asked before that time is over. Whatever is won by our old vote has been won by then, and those who are asked
know of it; what is not can be won by a new vote alone. For the same reason an answer of the arbiter counts
when it was asked after that.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState, newest
from hamgr.core.effects import InitialisedRecord, Kind, StateRecord
from hamgr.core.electorate import ARBITER
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import LearnReply, LearnRequest, microseconds
from hamgr.core.peers.membership import Membership
from hamgr.core.votes.arbitration import Arbitration, counts
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership


@dataclass(eq=False, repr=False)
class Learning:
    """What one node learns before it may vote."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _election: Election
    _membership: Membership
    _leadership: Leadership
    _catchup: CatchUp
    _arbitration: Arbitration

    def __post_init__(self) -> None:
        keepalive = self._me.spec.timing.keepalive
        self._asks_from = self._me.started_at + self._membership.mutual_time + keepalive
        """Seconds. A keepalive more than need be: clocks don't run alike."""
        self._told: dict[str, LearnReply] = {}
        self._writes = 0
        """The serial of the record that will make this node a voter; 0 for none."""

    def ask(self, now: float) -> None:
        """Once a keepalive."""
        if not self._election.initialised and now >= self._asks_from:
            for name in self._membership.alive():
                self._outbox.send(name, LearnRequest())

    def asked_by(self, name: str) -> None:
        """A peer wants to learn from us."""
        if self._election.initialised:
            self._outbox.send(name, LearnReply(self._election.epoch, self._disk.state))

    def told(self, now: float, name: str, reply: LearnReply) -> None:
        if not self._election.initialised and now >= self._asks_from:
            self._told[name] = reply

    def settle(self, now: float) -> None:
        """Vote from now on, if enough have told what they know."""
        if self._election.initialised or self._writes or now < self._asks_from:
            return
        told = {*self._told}
        state = self._disk.state
        epoch = self._election.epoch
        for reply in self._told.values():
            state = newest(state, reply.state)
            epoch = max(epoch, reply.epoch, reply.state.stamp.epoch)
        state = self._of_arbiter(state)
        answer = self._arbitration.answer_for(state)
        asked_since = answer is not None and answer.echo_us >= microseconds(self._asks_from)
        if answer is not None and asked_since and answer.voter and answer.stored <= state.stamp:
            told.add(ARBITER)
            epoch = max(epoch, answer.epoch, answer.vote_epoch)
        # By the newest voters that anybody tells of: those who did not, with our own former self, were no quorum.
        if self._catchup.electorates(state, state.electorates).would_miss(told):
            return
        self._leadership.learned(epoch)
        if state.stamp > self._disk.state.stamp:
            self._disk.persist(StateRecord(state.second_hand()))
        self._disk.persist(InitialisedRecord(epoch))
        self._writes = self._disk.serial

    def _of_arbiter(self, state: ClusterState) -> ClusterState:
        """The newest cluster state, if the arbiter's counts for who knows it."""
        said = self._arbitration.said
        if said is not None and counts(newest(state, said.state), said.store):
            return newest(state, said.state)
        return state

    def written(self, now: float, serial: int) -> None:
        """A record that makes a node a voter is on disk."""
        if serial != self._writes:
            return
        self._writes = 0
        self._election.become_voter()
        self._outbox.tell(
            Kind.STARTED, f"{self._me.name} has learned epoch {self._election.epoch} and votes", self._me.name
        )
        self._agenda.beat_soon()

    def unwritten(self, serial: int) -> None:
        """It could not be written: it is tried anew."""
        if serial == self._writes:
            self._writes = 0
