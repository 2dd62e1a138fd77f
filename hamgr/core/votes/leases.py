"""Until when this node may keep its groups, and what it does when nobody vouches for it anymore."""

from __future__ import annotations

import math
from dataclasses import dataclass

from hamgr.core.cluster import QuorumLoss
from hamgr.core.effects import FeedWatchdog, Kind
from hamgr.core.electorate import NEVER
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Membership
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.quorum import FOREVER, coordinator_lease_basis, member_lease_basis
from hamgr.core.votes.support import Support

LATENESS = 0.1
"""Seconds (or a keepalive, if that is more) beyond its lease for which a node that lives has not given up yet."""


@dataclass(eq=False, repr=False)
class Leases:
    """The lease of one node. until: seconds of its clock."""

    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _election: Election
    _own_groups: OwnGroups
    _membership: Membership
    _leadership: Leadership
    _arbitration: Arbitration
    _support: Support
    _condition: Condition

    def __post_init__(self) -> None:
        # A life without a watchdog may adopt what runs and has one lease to find its quorum; with one, the time in
        # which the machine is surely reset is counted by others, so nothing is held before a lease is.
        self.until = self._me.started_at if self._me.watched else self._me.started_at + self._me.spec.timing.lease
        self.unguarded = ""
        """Why nothing would end what runs here if this daemon could not."""
        self.quorum_lost = False
        self._ever_quorate = False
        self._armed = False
        self._ever_spared = False
        self._fed_until = FOREVER

    @property
    def spared(self) -> bool:
        """No coordinator counts on this node's watchdog, or can before we confirm another state."""
        return self._me.name in self._disk.state.spared

    @property
    def reset_ms(self) -> int:
        """What others may count on (`Heartbeat.reset_ms`)."""
        timeout = self._me.spec.node(self._me.name).watchdog_timeout
        if timeout is None or not self._armed or self.spared:
            return 0
        return math.ceil(1000 * (self._me.spec.timing.lease + self._stops + timeout))

    @property
    def _stops(self) -> float:
        return sum(group.stop_timeout for group in self._me.spec.groups)

    def guard_changed(self, reason: str) -> None:
        """reason: why nothing would end what runs here if this daemon could not; "" if something would."""
        self.unguarded = reason

    @property
    def unfit(self) -> str:
        """Why nothing may be started here; "" when it may. Others count on a watchdog: without it nothing runs."""
        return self._disk.failure or (self.unguarded if self._me.watched else "")

    def quorate(self, now: float) -> bool:
        """This node follows a coordinator, or is one, that has a quorum."""
        return now < self.until and self._election.following != "" and not self.quorum_lost

    def won(self, asked_at: float) -> None:
        """Whoever voted for us did so after we asked."""
        self.until = max(self.until, asked_at + self._me.spec.timing.lease)

    def _fed(self) -> None:
        """The guard is told until when groups may run. From then on the watchdog is armed as long as this life lasts:
        only a clean end of it disarms it, and a guard that is lost later leaves it armed."""
        if self._me.watched and not self.unguarded and not self._me.only_watches:
            self._armed = True

    def may_start(self, now: float) -> bool:
        return now < self.until and not self.unfit and not self._condition.leaving

    def renew(self, now: float) -> None:
        """Count the lease from the last proof of support; without one in time, give up what runs."""
        basis = self._basis(now)
        self.until = max(self.until, basis + self._me.spec.timing.lease)
        if now < self.until:
            if self.quorum_lost and basis > NEVER:
                self.quorum_lost = False
            self._ever_quorate = self._ever_quorate or basis > NEVER
            return
        if self.quorum_lost:
            return
        self.quorum_lost = True
        what = "groups are stopped" + (", but not those in maintenance" if self._own_groups.left_alone else "")
        if self._me.spec.on_quorum_loss is QuorumLoss.FREEZE or self._own_groups.hands_off:
            what = "groups stay as they are"
        if self._ever_quorate or not self._own_groups.all_stopped:
            text = f"{self._me.name} has no quorum: no majority heard it for {self._me.spec.timing.lease:g} s; {what}"
            self._outbox.tell(Kind.QUORUM_LOST, text, self._me.name)
        if self._leadership.coordinator is not None:
            self._leadership.lose(now)
        self._own_groups.void_orders()
        self._give_up(now)

    def _basis(self, now: float) -> float:
        election = self._election
        if self._leadership.coordinator is not None:
            peers = self._membership.peers.values()
            return coordinator_lease_basis(
                self._support.electorates,
                self._me.name,
                election.epoch,
                now,
                peers,
                self._arbitration.answer,
                self._election.lent,
            )
        if election.following:
            return member_lease_basis(self._membership.peers[election.following], election.epoch)
        return NEVER

    def without_quorum(self, now: float) -> None:
        """What a probe finds running after the lease ended is stopped as well."""
        if self.quorum_lost and not self._own_groups.all_stopped:
            self._give_up(now)

    def _give_up(self, now: float) -> None:
        if self._me.spec.on_quorum_loss is QuorumLoss.STOP:
            self._own_groups.give_up(now, "the quorum is lost")

    def overdue(self) -> list[str]:
        """The groups that had to stop with the lease, and can't."""
        if not self.quorum_lost or self._disk.state.network:
            return []
        return [name for name in self._own_groups.stop_failed if name not in self._own_groups.left_alone]

    def guarded_until(self, now: float) -> float | None:
        """Until when groups may run here, and for as long as their stops may take after that; None: as was said last.

        In maintenance, and where groups outlive the quorum, nothing ends them; only a watchdog is stricter, since the
        others count on it. Groups in the maintenance of a node or a group outlive the lease, but not this daemon: the
        node may be fenced by a device that relies on the guard.
        """
        freezes = self._me.spec.on_quorum_loss is QuorumLoss.FREEZE
        if self._own_groups.all_stopped:
            return FOREVER
        counted = self._me.watched and not self.spared
        if not counted and (self._own_groups.hands_off or freezes or self._own_groups.ours_stopped):
            return FOREVER
        stop = self._stops
        if now < self.until:
            # Never later than what `hamgr.core.reign.watchdogs` counts.
            return self.until + min(stop, max(LATENESS, self._me.spec.timing.keepalive))
        if not counted and self._own_groups.managed_stopped:
            timing = self._me.spec.timing
            return now // timing.keepalive * timing.keepalive + timing.lease  # not a new time with each event
        return self.until + stop if self._ever_quorate or self._ever_spared or not counted else None

    def feed_guard(self, now: float, beat_due: bool) -> None:
        """Once a keepalive, when the time gets shorter (before anything is started), when groups are given up, and when
        nothing here is to be ended anymore (before others learn that a maintenance is on our disk)."""
        self._ever_spared |= self.spared
        until = self.guarded_until(now)
        if until is None:
            return
        can_wait = until >= self._fed_until and now < self.until
        if can_wait and not beat_due and until != FOREVER:
            return
        if until != self._fed_until or beat_due:
            self._fed_until = until
            self._fed()
            self._outbox.at_once(FeedWatchdog(until))
