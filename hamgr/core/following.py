"""A node as a member: it stores the view of its coordinator, obeys orders, and reports.

The coordinator's own node does the same, without a packet.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.batching import Rounds
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Order, Report
from hamgr.core.peers.membership import Peer
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.leases import Leases

REPORT_REFRESH = 5
"""A member repeats its report every so many keepalives, whether or not it changed."""


@dataclass(eq=False, repr=False)
class Following:
    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _condition: Condition
    _election: Election
    _own_groups: OwnGroups
    _leadership: Leadership
    _leases: Leases

    def __post_init__(self) -> None:
        self._reports = Rounds(len(self._me.spec.groups))
        self._pulses = 0

    @property
    def due(self) -> float:
        return self._reports.due

    def pulse(self) -> None:
        self._pulses += 1
        if self._pulses % REPORT_REFRESH == 0:
            self._agenda.report_soon()

    def view_update(self, peer: Peer, state: ClusterState) -> None:
        if peer.name == self._election.following and state.stamp.epoch == self._election.epoch:
            self._disk.store(state)
            # It may have come before we were a member for the coordinator, and nothing was made of it.
            self._agenda.report_soon()

    def obey(self, now: float, sender: str, order: Order) -> None:
        if sender != self._election.following or order.epoch != self._election.epoch:
            return
        if self._leadership.take_order(order):
            self._own_groups.allow_starts(self._leases.may_start(now))
            self._own_groups.order(now, order.run, order.keep, order.cleared)
        self._agenda.report_soon()

    def must_report(self, now: float) -> bool:
        return (self._own_groups.changed or self._agenda.reports) and self._reports.may_begin(now)

    def send_report(self) -> None:
        self._reports.begun(self._outbox.now)
        self._agenda.reported()
        self._own_groups.report_sent()
        if self._leadership.coordinator is not None:
            self.hand_in(self._me.name, self._me.incarnation, self._own_report())
        elif self._election.following:
            self._outbox.send(self._election.following, self._own_report())

    def _own_report(self) -> Report:
        unfit = self._leases.unfit or ("it is leaving" if self._condition.leaving else "")
        return Report(
            self._election.epoch,
            self._leadership.last_order[1],
            self._own_groups.probed,
            self._own_groups.reports(),
            self._condition.standby,
            unfit,
            self._condition.health,
            self._condition.penalties,
        )

    def hand_in(self, sender: str, incarnation: int, report: Report) -> None:
        """To the coordinator, if this node is it."""
        if self._leadership.coordinator is not None and self._leadership.coordinator.report(
            sender, incarnation, report
        ):
            self._agenda.decide_anew()
