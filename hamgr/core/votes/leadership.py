"""Who leads, as one node sees it. Its role changes here and nowhere else, by the table `ROLE_CHANGES`."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.messages import Order
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.election import Claim, Election


class Role(enum.Enum):
    """A candidate follows nobody, whether or not it asks for votes just now."""

    CANDIDATE = "candidate"
    FOLLOWER = "follower"
    COORDINATOR = "coordinator"


class Cause(enum.Enum):
    LATER_EPOCH = "it hears of a later epoch"
    LOST = "its coordinator is lost, or gives up"
    VOTED = "it votes for its coordinator in a later epoch"
    STOOD = "it asks for votes"
    DECLARED = "a peer says that it is coordinator"
    WON = "a quorum has voted for it"


ROLE_CHANGES: Mapping[Cause, tuple[set[Role], Role]] = {
    # cause             from                                                to
    Cause.LATER_EPOCH: ({Role.CANDIDATE, Role.FOLLOWER, Role.COORDINATOR},  Role.CANDIDATE),
    Cause.LOST:        ({Role.CANDIDATE, Role.FOLLOWER, Role.COORDINATOR},  Role.CANDIDATE),
    Cause.VOTED:       ({Role.FOLLOWER},                                    Role.CANDIDATE),
    Cause.STOOD:       ({Role.CANDIDATE, Role.COORDINATOR},                 Role.CANDIDATE),
    Cause.DECLARED:    ({Role.CANDIDATE, Role.FOLLOWER, Role.COORDINATOR},  Role.FOLLOWER),
    Cause.WON:         ({Role.CANDIDATE},                                   Role.COORDINATOR),
}  # fmt: skip


@dataclass(eq=False, repr=False)
class Leadership:
    """coordinator: what this node does as such; None if it is none. vacant_since: since when nobody leads, in seconds.
    last_order: the epoch and the number of the newest order that came."""

    _outbox: Outbox
    _agenda: Agenda
    _election: Election
    _own_groups: OwnGroups

    def __post_init__(self) -> None:
        self.role = Role.CANDIDATE
        self.coordinator: Coordinator | None = None
        self.vacant_since = self._outbox.now
        self.last_order = (0, 0)

    def _change(self, cause: Cause, coordinator: Coordinator | None = None) -> None:
        before, after = ROLE_CHANGES[cause]
        assert self.role in before, f"impossible for a {self.role.value}: {cause.value}"
        self.role, self.coordinator = after, coordinator

    def later_epoch(self, now: float, epoch: int) -> None:
        """Somebody speaks of this epoch. If it is a later one, ours ends, and a candidature in it was in vain."""
        stood = self._election.claim is not None
        if self._election.observe(epoch):
            if stood:
                self._election.give_up(now)
            self._change(Cause.LATER_EPOCH)
            self._vacate(now)

    def learned(self, epoch: int) -> None:
        """This node has a new state directory, and enough others have told it the epoch."""
        if self._election.observe(epoch):
            self._change(Cause.LATER_EPOCH)
        self._election.assume_voted()

    def lose(self, now: float) -> None:
        self._election.follow_nobody()
        self._change(Cause.LOST)
        self._vacate(now)

    def resign(self, now: float, pause: float) -> None:
        """Let another node lead: we don't stand for `pause` seconds."""
        self.lose(now)
        self._election.give_up(now + pause)

    def vote(self, now: float, candidate: str, epoch: int) -> None:
        self._election.vote(candidate, epoch)
        if self.role is not Role.CANDIDATE and not self._election.following:
            self._change(Cause.VOTED)
            self._vacate(now)

    def stand(self, now: float, epoch: int = 0) -> Claim:
        """epoch: 0 is the next one."""
        if self.role is Role.COORDINATOR:
            self._vacate(now)
        self._change(Cause.STOOD)
        return self._election.stand(now, epoch)

    def follow(self, name: str, epoch: int) -> None:
        """A peer leads this epoch."""
        if self._election.follow(name, epoch):
            self._outbox.tell(Kind.COORDINATOR, f"{name} is coordinator of epoch {epoch}", name)
            self._change(Cause.DECLARED)
            self._begin(epoch)

    def lead(self, reign: Coordinator) -> None:
        """We have won its epoch."""
        self._election.win()
        self._change(Cause.WON, reign)
        self.last_order = (0, 0)
        self._begin(reign.epoch)

    def _vacate(self, now: float) -> None:
        """Nobody is coordinator for us now: orders end, what runs keeps running for the rest of the lease."""
        self.vacant_since = now
        self._own_groups.void_orders()
        self._agenda.beat_soon()
        self._agenda.decide_anew()

    def _begin(self, epoch: int) -> None:
        if self.last_order[0] != epoch:
            self.last_order = (epoch, 0)
        self._own_groups.new_epoch()
        self._agenda.beat_soon()
        self._agenda.decide_anew()

    def take_order(self, order: Order) -> bool:
        """True if this order of our coordinator is newer than all before."""
        if order.number <= self.last_order[1]:
            return False
        self.last_order = (order.epoch, order.number)
        return True
