"""Farewells: how this node leaves cleanly, and what it knows of those who did."""

from __future__ import annotations

from collections.abc import Callable

from hamgr.core.agenda import Agenda
from hamgr.core.effects import Exit, Kind
from hamgr.core.election import Election
from hamgr.core.leadership import Leadership
from hamgr.core.member import Member
from hamgr.core.membership import Membership, Peer
from hamgr.core.messages import Farewell, FarewellAck
from hamgr.core.outbox import Outbox
from hamgr.core.records import Records
from hamgr.core.support import Support
from hamgr.core.this_node import ThisNode


class Leaving:
    """began: an operator wants this node to leave. until: when it goes although somebody did not acknowledge; None
    before it said farewell. restart: the daemon starts anew after it. heard: node -> the life that said farewell to
    us, and the groups of which it said nothing."""

    def __init__(
        self,
        me: ThisNode,
        outbox: Outbox,
        agenda: Agenda,
        records: Records,
        election: Election,
        member: Member,
        membership: Membership,
        leadership: Leadership,
        support: Support,
    ) -> None:
        self._me = me
        self._outbox = outbox
        self._agenda = agenda
        self._records = records
        self._election = election
        self._member = member
        self._membership = membership
        self._leadership = leadership
        self._support = support
        self.began = False
        self.restart = False
        self.until: float | None = None
        self.heard: dict[str, tuple[int, tuple[str, ...]]] = {}
        self._acknowledged: set[str] = set()
        self._told = False

    def begin(self, restart: bool = False) -> None:
        self.began = True
        self.restart = restart
        self._agenda.report_soon()
        self._agenda.decide_anew()
        self._agenda.beat_soon()

    def go_on(self, now: float, beat: Callable[[float], None]) -> str:
        """Give up what runs, then say farewell, then go. How this life ended, "" if it goes on.

        beat: sends heartbeats."""
        if self._records.state.maintenance and self.until is None:
            if not self._may_disarm():
                return ""
            if self.restart:
                beat(now)  # the others learn what is on disk here, and need not wait for that
            self._outbox.at_once(
                Exit(f"maintenance: {self._me.name} ends and leaves its groups as they are", self.restart)
            )
            return "ended in maintenance"
        if self.until is not None:
            if set(self._membership.alive()) <= self._acknowledged or now >= self.until:
                self._outbox.at_once(Exit("left cleanly", self.restart))
                return "left"
            return ""
        if not self._election.following and not self._member.all_stopped:
            self._member.give_up(now, f"{self._me.name} leaves", self._outbox.prompt)
        if not self._member.ours_stopped or not self._member.probed or self._groups_on_their_way():
            return ""
        self.until = now + self._me.spec.timing.deadtime
        for name in self._membership.alive():
            self._outbox.send(name, Farewell(self._member.untold))
        if self._leadership.coordinator is not None:
            self._leadership.lose(now)
        return ""

    def _may_disarm(self) -> bool:
        """The end of this daemon disarms its watchdog. While groups run here, whoever is coordinator later must know of
        the maintenance, so as not to count on it."""
        if not self._me.watched or self._member.all_stopped or self._support.known_to_quorum():
            return True
        if not self._told:
            self._told = True
            text = (
                f"{self._me.name} does not end yet:"
                " its watchdog stays armed until a quorum has this maintenance on disk;"
                " without a quorum it resets the machine"
            )
            self._outbox.tell(Kind.WARNING, text, self._me.name)
        return False

    def _groups_on_their_way(self) -> bool:
        """A coordinator that leaves sees its groups started elsewhere first, where that is possible."""
        coordinator = self._leadership.coordinator
        if coordinator is None or not self._support.authority():
            return False
        return any(
            target not in ("", self._me.name) and coordinator.owner(group) != target
            for group, target in coordinator.targets.items()
            if group not in coordinator.shots.stuck
        )

    def repeat(self) -> None:
        """Once a keepalive: say farewell again to those who have not acknowledged it."""
        if self.until is not None:
            for name in self._membership.alive():
                if name not in self._acknowledged:
                    self._outbox.send(name, Farewell(self._member.untold))

    def acknowledged(self, name: str) -> None:
        self._acknowledged.add(name)

    def farewell_of(self, now: float, peer: Peer, untold: tuple[str, ...]) -> None:
        """A peer says that nothing runs there, and nothing will in this life of it."""
        incarnation = peer.incarnation
        self._outbox.send(peer.name, FarewellAck())
        self._membership.left(peer.name)
        self.heard[peer.name] = incarnation, untold
        but = f", but for {', '.join(untold)}, of which it can't tell" if untold else ""
        self._outbox.tell(Kind.NODE_LEFT, f"{peer.name} has left cleanly: nothing runs there{but}", peer.name)
        if self._leadership.coordinator is not None:
            self._leadership.coordinator.farewell(peer.name, incarnation, untold)
        if self._election.following == peer.name:
            self._leadership.lose(now)
        self._agenda.decide_anew()
