"""Who votes, who of them stands behind this node, and what they have on their disks."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from hamgr.core.cluster_state import ConfigStamp, Stamp
from hamgr.core.electorate import ARBITER, Electorate, Electorates
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Liveness, Membership
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.quorum import arbiter_voted, nodes_behind


@dataclass(eq=False, repr=False)
class Support:
    """The voters, as one node sees them."""

    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _election: Election
    _leadership: Leadership
    _membership: Membership
    _arbitration: Arbitration
    _catchup: CatchUp
    _staged: StagedConfigs

    def __post_init__(self) -> None:
        self._counted: tuple[Electorates, ConfigStamp, int] | None = None
        self._electorates = Electorates()
        self._spent = 0
        """The epoch whose vote of the arbiter no longer decides."""
        self._side: tuple[int, set[str]] = (0, set())
        """The epoch that we won last, with those whom we heard then or who stood behind us since: the side
        that the arbiter gave its vote to."""

    # -- who votes ----------------------------------------------------------------------------------------------

    @property
    def electorates(self) -> Electorates:
        """Who votes, and who will, as far as this node knows."""
        state, coordinator = self._disk.state, self._leadership.coordinator
        recorded = state.electorates if coordinator is None else coordinator.draft.state.electorates
        config, applied = state.config, self._staged.applied
        known = self._counted
        if known is None or known[0] is not recorded or known[1] is not config or known[2] != applied:
            self._counted = (recorded, config, applied)
            self._electorates = self._catchup.electorates(state, recorded)
        return self._electorates

    @property
    def electorate(self) -> Electorate:
        """Who votes; for what is told, and not for decisions, in which those to come count too."""
        return self.electorates.current

    def enough(self, some: Collection[str]) -> bool:
        """These are a quorum, with the arbiter if it answers."""
        usable = self._arbitration.usable(self._outbox.now)
        return self.electorates.is_quorum({*some, ARBITER} if usable else some)

    # -- who is behind us ---------------------------------------------------------------------------------------

    def won(self, epoch: int) -> None:
        self._side = (epoch, {self._me.name, *self._membership.alive()})

    def authority(self) -> bool:
        """Those behind this node are enough to decide."""
        return self.electorates.is_quorum(self.deciding_voters() | self._election.lent)

    def authoritative(self) -> bool:
        """It is coordinator, and may decide."""
        return self._leadership.coordinator is not None and self.authority()

    def deciding_voters(self) -> set[str]:
        """Those behind us whose votes entitle to decide.

        The arbiter's counts for the partition that it was given in: once the nodes have been a majority by themselves
        again, or one of those behind us is lost, the next partition is put to it anew, for it may prefer the other side
        now.
        """
        me, epoch, peers = self._me.name, self._election.epoch, self._membership.peers
        behind = self.deciding_nodes()
        side = behind | self._side[1] if self._side[0] == epoch else behind
        self._side = (epoch, side)
        # Who has no vote makes no partition larger or smaller.
        voters = [name for name in side - {me} if any(one.of(name) for one in self.electorates.sets)]
        lost = any(peers[name].liveness is Liveness.DEAD for name in voters)
        if self.electorates.is_quorum(behind) or lost:
            self._spent = epoch
        if self._spent != epoch and arbiter_voted(self._arbitration.answer, me, epoch):
            return behind | {ARBITER}
        return behind

    def deciding_nodes(self) -> set[str]:
        """Those of them that are nodes."""
        election = self._election
        return nodes_behind(self._me.name, election.epoch, self._membership.peers.values(), election.votes)

    def votes(self) -> int:
        """The votes that this node sees behind its coordinator: as coordinator those that decide, else those heard."""
        if self._leadership.coordinator is not None:
            return self.electorate.count(self.deciding_voters())
        heard = [self._me.name, *self._membership.alive()]
        return self.electorate.count(heard, self._arbitration.usable(self._outbox.now))

    # -- what they have on disk ---------------------------------------------------------------------------------

    def stored_by_quorum(self, stamp: Stamp) -> bool:
        coordinator = self._leadership.coordinator
        alone = coordinator is not None and coordinator.alone
        return alone or self.electorates.is_quorum(self.who_stored(stamp))

    def stored_by_nodes(self, stamp: Stamp) -> bool:
        """Nodes that are a quorum without any arbiter have this cluster state, or a newer one, on disk."""
        return self.electorates.is_quorum(self.who_stored(stamp) - {ARBITER})

    def known_to_quorum(self) -> bool:
        """A quorum has the cluster state that is on disk here, or what the same coordinator made of it, and had that
        before it voted for another: whoever is elected later knows what was in it."""
        own = self._disk.state.stamp
        known = self._voters_with(lambda epoch, stored: epoch == stored.epoch == own.epoch and stored >= own)
        return self.electorates.is_quorum(known)

    def who_stored(self, stamp: Stamp) -> set[str]:
        """The voters, and others, that have this cluster state or a newer one on disk, and said so."""
        return self._voters_with(lambda _epoch, stored: stored >= stamp)

    def _voters_with(self, wanted: Callable[[int, Stamp], bool]) -> set[str]:
        """wanted: of the epoch in which a voter is, and of the cluster state on its disk."""
        found = {self._me.name} if wanted(self._election.epoch, self._disk.state.stamp) else set()
        said_us = self._disk.said_us
        for peer in self._membership.peers.values():
            beat = peer.heartbeat
            if peer.heard and beat is not None and beat.initialised and wanted(beat.epoch, beat.stored):
                found.add(peer.name)
                said_us = max(said_us, peer.said_us)
        answer = self._arbitration.answer
        if answer is None or not answer.voter or answer.echo_us < said_us:
            return found
        return found | {ARBITER} if wanted(max(answer.epoch, answer.vote_epoch), answer.stored) else found
