"""Who leads, as one node sees it. Its role changes here and nowhere else:

| from | when | to |
| --- | --- | --- |
| any | a later epoch is heard of (`later_epoch`) | candidate |
| any | its coordinator is lost, or gives up (`lose`) | candidate |
| follower, coordinator | it votes for another one, or asks for votes itself (`vacate`) | candidate |
| candidate, follower | a peer says that it is coordinator (`follow`) | follower |
| candidate | it won an epoch (`lead`) | coordinator |

A node that has to learn the epoch, or leaves, has no role in this.
"""

from __future__ import annotations

from hamgr.core.effects import Kind
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.election import Election


class Leadership:
    """coordinator: what this node does as such; None if it is none. vacant_since: since when nobody leads, in seconds.
    last_order: the epoch and the number of the newest order that came."""

    def __init__(self, outbox: Outbox, agenda: Agenda, election: Election, own_groups: OwnGroups) -> None:
        self._outbox = outbox
        self._agenda = agenda
        self._election = election
        self._own_groups = own_groups
        self.coordinator: Coordinator | None = None
        self.vacant_since = outbox.now
        self.last_order = (0, 0)

    def later_epoch(self, now: float, epoch: int) -> None:
        """Somebody speaks of this epoch. If it is a later one, ours ends, and a candidature in it was in vain."""
        stood = self._election.claim is not None
        if self._election.observe(epoch):
            if stood:
                self._election.give_up(now)
            self.vacate(now)

    def lose(self, now: float) -> None:
        self._election.following = ""
        self.vacate(now)

    def vacate(self, now: float) -> None:
        """Nobody is coordinator for us now: orders end, what runs keeps running for the rest of the lease."""
        self.coordinator = None
        self.vacant_since = now
        self._own_groups.void_orders()
        self._agenda.beat_soon()
        self._agenda.decide_anew()

    def follow(self, name: str, epoch: int) -> None:
        """A peer leads this epoch."""
        if not self._election.follow(name, epoch):
            return
        self._outbox.tell(Kind.COORDINATOR, f"{name} is coordinator of epoch {epoch}", name)
        self._begin(None, epoch)

    def lead(self, reign: Coordinator) -> None:
        """We have won its epoch."""
        self.last_order = (0, 0)
        self._begin(reign, reign.epoch)

    def _begin(self, coordinator: Coordinator | None, epoch: int) -> None:
        self.coordinator = coordinator
        if self.last_order[0] != epoch:
            self.last_order = (epoch, 0)
        self._own_groups.new_epoch(self._outbox.prompt)
        self._agenda.beat_soon()
        self._agenda.decide_anew()

    @property
    def role(self) -> str:
        if self.coordinator is not None:
            return "coordinator"
        return "follower" if self._election.following else "candidate"
