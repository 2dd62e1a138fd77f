"""One coordinator an epoch: whom a node follows, whom it voted for, and when it stands itself.

A vote is given once an epoch and is on disk before anybody learns of it. A node stands only when nobody that it hears
follows a living coordinator, and when the votes that it can hope for are enough; so a node that is cut off
does not push epochs forward, and nobody unseats a coordinator that works.
"""

from __future__ import annotations

import random
from collections.abc import Collection
from dataclasses import dataclass, field

from hamgr.core.cluster_state import ClusterState, newest
from hamgr.core.durable import UNKNOWN_VOTE
from hamgr.core.electorate import ARBITER
from hamgr.core.epochs import next_of_everybody
from hamgr.core.local.this_node import ThisNode


@dataclass(slots=True)
class Claim:
    """Our candidature. votes: the nodes that voted for us, and when we learned of it, in microseconds of our clock.
    own: our vote is on disk. began: seconds. arbiter_us: when we last asked the arbiter to hear then that we have its
    vote; 0: never."""

    epoch: int
    began: float
    own: bool = False
    arbiter_us: int = 0
    arbiter_asked: bool = False
    votes: dict[str, int] = field(default_factory=dict)
    refused: set[str] = field(default_factory=set)

    @property
    def newest_us(self) -> int:
        """When the last vote of a node came; 0: there is none."""
        return max(self.votes.values(), default=0)

    @property
    def arbiter(self) -> bool:
        """The arbiter is for us, and was when we had the votes that count with its own
        (`hamgr.core.votes.arbitration`)."""
        return self.arbiter_us > 0 and self.arbiter_us >= self.newest_us

    def granted(self, voter: str, at_us: int) -> None:
        self.votes[voter] = at_us

    def denied(self, voter: str) -> None:
        self.refused.add(voter)

    def ask_arbiter(self) -> None:
        self.arbiter_asked = True

    def arbiter_granted(self, asked_us: int) -> None:
        self.arbiter_us = max(self.arbiter_us, asked_us)

    def forget_arbiter(self) -> None:
        self.arbiter_us = 0

    def voters(self, me: str) -> set[str]:
        """Who is surely for us; me: our own name."""
        return {*self.votes, *([me] if self.own else []), *([ARBITER] if self.arbiter else [])}


class Election:
    """Epoch, vote and candidature of one node.

    merged: the newest cluster state that our voters know of. lent: the voters whose votes this node has by an
    operator's word (`hamgr.core.requests.override`), and lender: who gave it."""

    def __init__(self, me: ThisNode, epoch: int, voted_for: str, initialised: bool, state: ClusterState) -> None:
        self._me = me
        self.merged = state
        self.lent: frozenset[str] = frozenset()
        self.lender = ""
        self.epoch = epoch
        self.voted_for = voted_for
        self.initialised = initialised
        self.following = ""
        self.claim: Claim | None = None
        self.votes: frozenset[str] = frozenset()
        """The nodes that voted for us in the epoch that we won last."""
        self.not_before = 0.0
        """No new candidature before this time (seconds): others get their turn after a lost one."""

    def observe(self, epoch: int) -> bool:
        """Somebody speaks of a later epoch: ours ends here. True if it was later."""
        if epoch <= self.epoch:
            return False
        self.epoch = epoch
        self.voted_for = ""
        self.following = ""
        if self.claim is not None and self.claim.epoch < epoch:
            self.claim = None
        return True

    def follow(self, coordinator: str, epoch: int) -> bool:
        """A peer is coordinator of this epoch. True if that is news."""
        assert epoch >= self.epoch, f"following {coordinator} back from epoch {self.epoch} to {epoch}"
        if epoch == self.epoch and self.following == coordinator:
            return False
        self.observe(epoch)
        self.following = coordinator
        self.claim = None
        return True

    def next_epoch(self) -> int:
        """The epoch to stand in: above all that we know.

        In a two_node cluster each node stands in epochs of its own (by its rank, odd or even), since either is a
        quorum alone: so even then no epoch has two coordinators.
        """
        if not self._me.spec.two_node:
            return next_of_everybody(self.epoch)
        epoch = self.epoch + 1
        while epoch % 2 != self._me.spec.rank(self._me.name) % 2:
            epoch += 1
        return epoch

    def stand(self, now: float, epoch: int = 0) -> Claim:
        """epoch: 0 is the next one."""
        self.epoch = epoch or self.next_epoch()
        self.voted_for = self._me.name
        self.following = ""
        self.claim = Claim(self.epoch, now)
        return self.claim

    def vote_stored(self, epoch: int, candidate: str) -> None:
        if self.claim is not None and self.claim.epoch == epoch and candidate == self._me.name:
            self.claim.own = True

    def merge(self, state: ClusterState) -> None:
        """A voter of ours knows this state."""
        self.merged = newest(self.merged, state)

    def merge_anew(self, state: ClusterState) -> None:
        """A candidature begins with what we know ourselves."""
        self.merged = state

    def win(self) -> None:
        claim, self.claim = self.claim, None
        assert claim is not None, f"won epoch {self.epoch} without standing in it"
        assert claim.epoch == self.epoch, f"won epoch {claim.epoch} in epoch {self.epoch}"
        self.following = self._me.name
        self.votes = frozenset(claim.votes)

    def follow_nobody(self) -> None:
        self.following = ""

    def drop_claim(self) -> None:
        self.claim = None

    def wait_turn(self, now: float) -> None:
        """The candidate that we voted for gets its time."""
        self.not_before = now + self.patience

    @property
    def patience(self) -> float:
        """Seconds that a candidature is given, and for which others get their turn: by rank, so that two that stand at
        once are not both over at once."""
        spec = self._me.spec
        return (2 + spec.rank(self._me.name)) * spec.timing.keepalive

    def give_up(self, since: float) -> None:
        """Our candidature was in vain. A keepalive of the pause is left to chance: twice one rank's time may be
        another's, and two would meet forever. The same events make the same run.

        Two nodes without an arbiter need nobody's vote, and who of them comes first is no matter of chance: the other
        one is shot.
        """
        me = self._me
        self.claim = None
        chance = 0.0 if me.spec.two_node else random.Random(f"{me.incarnation} {self.epoch}").random()
        self.not_before = since + self.patience - chance * me.spec.timing.keepalive

    def may_vote(self, candidate: str, epoch: int) -> str:
        """ "" if our vote of this epoch can go to the candidate, else why not."""
        if not self.initialised:
            return "it has not learned the epoch yet"
        if epoch < self.epoch:
            return f"it knows of epoch {self.epoch}"
        if epoch == self.epoch:
            if self.following not in ("", candidate):
                return f"{self.following} is coordinator of epoch {epoch}"
            if self.voted_for not in ("", candidate):
                return f"its vote of epoch {epoch} went to {self.voted_for}"
        return ""

    def forget_vote(self, voter: str) -> None:
        """A voter that is not heard anymore, or started anew, may have lost its record of the vote meanwhile."""
        self.votes -= {voter}
        if self.claim is not None:
            self.claim.votes.pop(voter, None)

    def vote(self, candidate: str, epoch: int) -> None:
        self.observe(epoch)
        self.voted_for = candidate
        if self.claim is not None and candidate != self._me.name:
            self.claim = None

    def assume_voted(self) -> None:
        """Our last life may have voted in this epoch."""
        self.voted_for = self.voted_for or UNKNOWN_VOTE

    def become_voter(self) -> None:
        self.initialised = True

    def borrow(self, voters: frozenset[str], lender: str) -> None:
        self.lent, self.lender = voters, lender

    def give_back(self, voters: Collection[str]) -> None:
        self.lent = self.lent.difference(voters)
