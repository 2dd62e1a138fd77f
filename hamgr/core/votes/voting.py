"""How a node votes, and how it becomes coordinator: candidatures, the votes behind a reign, whose turn it is."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from hamgr.core.cluster import Algorithm
from hamgr.core.cluster_state import newest
from hamgr.core.effects import Kind, VoteRecord
from hamgr.core.electorate import ARBITER
from hamgr.core.epochs import is_overriding, next_of
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import VoteReply, VoteRequest, microseconds
from hamgr.core.peers.membership import Liveness, Membership, Peer
from hamgr.core.peers.mesh import Mesh
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import Claim, Election
from hamgr.core.votes.leadership import Leadership, Role
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.quorum import FOREVER
from hamgr.core.votes.support import Support

ASKING = 20
"""Deadtimes for which a candidate goes on asking the arbiter before another one of its side may try."""


@dataclass(eq=False, repr=False)
class Voting:
    """The candidatures of one node, and its answers to those of others."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _election: Election
    _membership: Membership
    _mesh: Mesh
    _leadership: Leadership
    _catchup: CatchUp
    _arbitration: Arbitration
    _support: Support
    _doubles: Doubles
    _condition: Condition
    _leases: Leases

    def __post_init__(self) -> None:
        self._enough_since: float | None = None
        """Since when the votes within our reach have been enough; None while they are not, or somebody leads."""
        self.due = FOREVER
        """When our turn comes; infinite while it depends on more than time. (With the next heartbeat all the others'
        would come, too.)"""

    def requested(self, now: float, peer: Peer, epoch: int) -> None:
        election = self._election
        refusal = self._disk.failure or election.may_vote(peer.name, epoch) or self._catchup.refusal(peer)
        if self._doubles.may_be_copy:
            refusal = refusal or f"the disk of {self._me.name} is another machine's"
        if not refusal and election.following not in ("", peer.name) and epoch > election.epoch:
            refusal = f"it hears {election.following}, the coordinator of epoch {election.epoch}"
        if refusal:
            # Who leads without our vote shall know what we know.
            self._outbox.send(peer.name, VoteReply(election.epoch, False, election.voted_for, self._disk.state))
            return
        known = election.epoch == epoch and election.voted_for == peer.name
        self._leadership.vote(now, peer.name, epoch)
        if not known or self._does_no_better(peer):
            election.wait_turn(now)
        if not known:
            self._disk.persist(VoteRecord(epoch, peer.name))
            self._outbox.tell(Kind.VOTE_GIVEN, f"{self._me.name} votes for {peer.name} in epoch {epoch}", peer.name)
        # A repeated request may come while the first record is still being written: the barrier counts for it too.
        elif any(isinstance(record, VoteRecord) and record.epoch == epoch for record in self._disk.pending.values()):
            return
        # This goes out when the vote is on disk, and what was on its way there before it too. With the disks of others
        # that may be a quorum, and the candidate must know of it.
        self._outbox.send(peer.name, VoteReply(epoch, True, peer.name, self._disk.state_soon))

    def _does_no_better(self, candidate: Peer) -> bool:
        """Our candidate is still asking. With an arbiter that may be in vain for long; we stand only if we hear those
        whom it does not: enough without the arbiter, or who has the arbiter's vote."""
        answer = self._arbitration.answer
        if not self._one_half_decides() or answer is None:
            return True
        holder = self._membership.peers.get(answer.voted_for)
        hears_holder = holder is not None and holder is not candidate and holder.heard
        return not hears_holder and not self._support.electorates.is_quorum(self._within_reach())

    def _one_half_decides(self) -> bool:
        """There is an arbiter, with one vote: with many, other nodes of the refused side may be a quorum with it."""
        spec = self._me.spec
        return spec.arbiter and spec.algorithm is Algorithm.FFSPLIT

    def replied(self, now: float, peer: Peer, reply: VoteReply) -> None:
        claim = self._election.claim
        if claim is not None and reply.granted and reply.epoch == claim.epoch:
            if peer.name not in claim.votes or reply.state.stamp > self._election.merged.stamp:
                claim.granted(peer.name, microseconds(now))  # said once more, it is no younger
            self._catchup.learns(reply.state)
        elif not reply.granted:
            if claim is not None:
                claim.denied(peer.name)
                self._catchup.learns(reply.state)
            self._leadership.later_epoch(now, reply.epoch)

    def _within_reach(self) -> list[str]:
        """The nodes whose votes we can hope for, ourselves included, in rank order."""
        found = []
        for name in self._me.spec.names:
            if name == self._me.name:
                found.append(name)
                continue
            peer = self._membership.peers[name]
            beat = peer.heartbeat
            if peer.heard and beat is not None and beat.initialised and not beat.leaving:
                follows_another = beat.coordinator not in ("", self._me.name) and beat.epoch >= self._election.epoch
                if not follows_another:
                    found.append(name)
        return found

    def _may_stand(self, now: float, within_reach: list[str]) -> bool:
        election = self._election
        if not election.initialised or self._disk.failure or self._condition.farewell_until is not None:
            return False
        if not self._doubles.taken_in:
            return False
        hoped = self._hoped(now, within_reach)
        if (
            not self.wins(hoped)
            or self._me.name not in self._support.electorates.voters
            or self._catchup.outdone(self._support.electorates.voters)
        ):
            self._enough_since = None
            return False
        if self._enough_since is None:
            self._enough_since = now
        turn = max(election.not_before, self._stand_at(within_reach, self._enough_since))
        if now < turn:
            self.due = turn
            return False
        if not self._me.spec.two_node:
            return self._heard_all_or_more_than_half(hoped)
        return len(within_reach) > 1 or self._may_stand_alone(now)

    def _hoped(self, now: float, within_reach: Collection[str]) -> set[str]:
        return {*within_reach, *([ARBITER] if self._arbitration.usable(now) else [])}

    def wins(self, voters: Collection[str]) -> bool:
        """Do these win an epoch? By the newest electorate that any voter of ours knows of."""
        known = newest(self._election.merged, self._disk.state)
        if not self._catchup.may_lead(known):
            return False
        if self.both_needed():
            return len(voters) == len(self._me.spec.names)
        return self._catchup.electorates(known, known.electorates).is_quorum(voters)

    def both_needed(self) -> bool:
        """While a configuration is pushed, the other node of a two_node cluster may run one with more voters, or with
        less: a quorum of one would miss theirs. Only who is confirmed off has no say."""
        return self._me.spec.two_node and self._disk.state.pushing and not self._doubles.acknowledged

    def needed(self) -> int:
        """The votes that win an epoch, to be told."""
        electorate = self._support.electorate
        return electorate.votes if self.both_needed() else electorate.majority

    def _heard_all_or_more_than_half(self, hoped: Collection[str]) -> bool:
        """(auto_tie_breaker) A starting node does not have the other half fenced only because it was faster."""
        halves = [one for one in self._support.electorates.sets if one.count(hoped) < one.majority]
        if not self._me.spec.wait_for_all or not halves:
            return True
        unseen = [peer.name for peer in self._membership.peers.values() if peer.liveness is Liveness.UNSEEN]
        return not any(name in self._support.electorates.voters for name in unseen)

    def _stand_at(self, within_reach: list[str], enough_since: float) -> float:
        """Lower ranks wait for the higher ones, and a starting node listens first for those who are at work.

        All of them may have waited long for one more vote: their turns come after that.
        """
        timing = self._me.spec.timing
        turn = max(self._leadership.vacant_since, enough_since)
        before = sum(self._has_its_turn(name) for name in within_reach[: within_reach.index(self._me.name)])
        if before:
            # Who hears others than we do may have as many before him.
            turn += (2 * before - 1 + self._me.spec.rank(self._me.name) / len(self._me.spec.names)) * timing.keepalive
        if len(self._membership.alive()) < len(self._membership.peers):
            turn = max(turn, self._me.started_at + timing.deadtime)
        count = self._support.electorate.count
        if any(
            count(found) > count(self._mesh.best) and self._support.enough(found) for found in self._mesh.elsewhere()
        ):
            # More nodes that all hear each other are to be had by one of them.
            turn = max(turn, self._leadership.vacant_since + timing.deadtime)
        return turn

    def _has_its_turn(self, name: str) -> bool:
        """Not so who follows us (when we put the question anew), and who is deaf to some of the largest set that we
        could go on with."""
        beat = self._membership.peers[name].heartbeat
        if beat is not None and beat.coordinator == self._me.name:
            return False
        return not any(self._mesh.cut(name, other) for other in self._mesh.best)

    def _may_stand_alone(self, now: float) -> bool:
        """(two_node) The other must have been seen once in this life, or be confirmed off by an operator."""
        (peer,) = self._membership.peers.values()
        if peer.liveness in (Liveness.DEAD, Liveness.LEFT) or peer.name in self._doubles.acknowledged:
            return True
        return (
            not self._me.spec.wait_for_all
            and peer.liveness is Liveness.UNSEEN
            and now >= self._me.started_at + self._me.spec.timing.initdead
        )

    def elect(self, now: float) -> None:
        """Stand if it is our turn, or go on with our candidature."""
        self.due = FOREVER
        if self._leadership.role is Role.FOLLOWER or self._support.authoritative():
            self._enough_since = None
        elif self._election.claim is not None:
            self._count(now, self._election.claim)
        elif self._may_stand(now, self._within_reach()):
            self._stand(now)

    def _count(self, now: float, claim: Claim) -> None:
        overriding = is_overriding(claim.epoch)
        if not overriding and not self._doubles.taken_in:
            self._election.give_up(now)  # since we stood, others have told that they know another machine of our name
            return
        if self._arbitration.answer is None:
            claim.forget_arbiter()  # a voter knows that another arbiter took its place
        if self.wins(claim.voters(self._me.name).union(self._election.lent if overriding else ())):
            if self._too_old(now, claim):
                self._stand(now)
            elif not self._may_learn_more(now, claim):
                self._win(now, claim)
        elif now >= claim.began + self._election.patience and self._hopeless(now, claim):
            self._election.give_up(now)

    def _too_old(self, now: float, claim: Claim) -> bool:
        """Votes tell of the time when we asked for them: won so late, a reign would begin with its lease over, and
        nobody follow it. What is asked for anew is given at once."""
        timing = self._me.spec.timing
        return not is_overriding(claim.epoch) and now + timing.keepalive >= claim.began + timing.lease

    def _may_learn_more(self, now: float, claim: Claim) -> bool:
        """With two nodes our own vote is enough; but the other one, if it is heard, may know a newer cluster state."""
        if not self._me.spec.two_node or is_overriding(claim.epoch) or now >= claim.began + self._election.patience:
            return False
        return any(name not in claim.voters(self._me.name) | claim.refused for name in self._within_reach())

    def _hopeless(self, now: float, claim: Claim) -> bool:
        return not self.wins(self._hoped(now, {*self._within_reach()} - claim.refused))

    def _stand(self, now: float) -> None:
        claim = self._leadership.stand(now)
        self._election.merge_anew(self._disk.state)
        self._outbox.tell(Kind.VOTE_ASKED, f"{self._me.name} asks for the votes of epoch {claim.epoch}", self._me.name)
        self.ask(now)
        self._disk.persist(VoteRecord(claim.epoch, self._me.name))
        self._agenda.beat_soon()

    def stand_alone(self, now: float) -> None:
        """By an operator's word, in an epoch of our own (`hamgr.core.requests.override`): nobody else's vote is asked
        for."""
        self._leadership.lose(now)
        claim = self._leadership.stand(now, next_of(self._me.spec.rank(self._me.name), self._election.epoch))
        self._election.merge(self._disk.state)
        self._disk.persist(VoteRecord(claim.epoch, self._me.name))
        self._agenda.beat_soon()

    def ask(self, now: float) -> None:
        claim = self._election.claim
        assert claim is not None
        if is_overriding(claim.epoch):
            return
        within_reach = self._within_reach()
        # Who voted for us hears that we go on asking the arbiter.
        asks_on = claim.arbiter_asked and self._one_half_decides()
        asks_on = asks_on and now < claim.began + ASKING * self._me.spec.timing.deadtime
        for name in within_reach:
            if name != self._me.name and (asks_on or name not in claim.votes):
                self._outbox.send(name, VoteRequest(claim.epoch))
        short = not self._support.electorates.is_quorum(within_reach)
        if self._me.spec.arbiter and (short or now >= claim.began + 2 * self._me.spec.timing.keepalive):
            claim.ask_arbiter()
            self._arbitration.report(now)

    def _win(self, now: float, claim: Claim) -> None:
        election = self._election
        self._doubles.told(self._election.merged)
        self._membership.part_with_strangers()
        self._support.won(claim.epoch)
        self._leases.won(claim.began)
        name, epoch = self._me.name, claim.epoch
        voters = (*sorted({*claim.votes, name}), *([ARBITER] if claim.arbiter else []))
        text = f"{name} is coordinator of epoch {epoch} by the votes of {', '.join(voters)}"
        if is_overriding(epoch):
            voters = (*voters, f"{election.lender} (override)")
            text = f"{name} is coordinator of epoch {epoch} by the override of {election.lender}"
        inherited = self._doubles.inherited(newest(election.merged, self._disk.state))
        reign = Coordinator(
            self._me, self._outbox, self._membership, epoch, voters, inherited, self._support.stored_by_quorum
        )
        reign.view.inherit_farewells(self._membership.farewells)
        for confirmed in self._doubles.acknowledged:
            reign.view.acknowledged(confirmed)
        why = self._arbitration.why(epoch) if claim.arbiter else ""
        facts = self._arbitration.last_heard(now) if claim.arbiter else {}
        self._outbox.tell(Kind.COORDINATOR, f"{text} ({why})" if why else text, name, epoch=str(epoch), **facts)
        self._leadership.lead(reign)
