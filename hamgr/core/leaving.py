"""Farewells: how this node leaves cleanly, and what it knows of those who did."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.effects import Exit, Kind
from hamgr.core.heartbeats import Heartbeats
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import Busy, OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Farewell, FarewellAck
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support


@dataclass(eq=False, repr=False)
class Leaving:
    """restart: the daemon starts anew after it."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _election: Election
    _own_groups: OwnGroups
    _membership: Membership
    _leadership: Leadership
    _support: Support
    _condition: Condition
    _heartbeats: Heartbeats

    def __post_init__(self) -> None:
        self.restart = False
        self._acknowledged: set[str] = set()
        self._told = False
        self._looked_at: frozenset[str] = frozenset()
        self.left_running: tuple[str, ...] = ()
        """As of the first farewell: the maintenance may end before the last one is sent."""

    def begin(self, restart: bool = False) -> None:
        self._condition.leave()
        self.restart = restart
        self._agenda.report_soon()
        self._agenda.decide_anew()
        self._agenda.beat_soon()

    def go_on(self, now: float) -> str:
        """Give up what runs, then say farewell, then go. How this life ended, "" if it goes on."""
        if (self._disk.state.maintenance or self._me.only_watches) and self._condition.farewell_until is None:
            if not self._me.only_watches and not self._may_disarm(self._support.known_to_quorum()):
                return ""
            if self.restart:
                self._heartbeats.send(now)  # the others learn what is on disk here, and need not wait for that
            self._outbox.at_once(
                Exit(f"maintenance: {self._me.name} ends and leaves its groups as they are", self.restart)
            )
            return "ended in maintenance"
        if self._condition.farewell_until is not None:
            if set(self._membership.alive()) <= self._acknowledged or now >= self._condition.farewell_until:
                self._outbox.at_once(Exit("left cleanly", self.restart))
                return "left"
            return ""
        if not self._election.following and not self._own_groups.all_stopped:
            self._own_groups.give_up(now, f"{self._me.name} leaves")
        if not self._own_groups.managed_stopped or not self._own_groups.probed or self._groups_on_their_way():
            return ""
        if not self._may_leave_behind():
            return ""
        self.left_running = self._own_groups.left_running
        self._condition.said_farewell(now + self._me.spec.timing.deadtime)
        for name in self._membership.alive():
            self._say_farewell(name)
        if self._leadership.coordinator is not None:
            self._leadership.lose(now)
        return ""

    def _may_leave_behind(self) -> bool:
        """Groups in maintenance stay as they are. The farewell tells which may run, so each is probed once more."""
        own = self._own_groups
        for name in sorted(own.left_alone - self._looked_at):
            own.look(name)
        self._looked_at = own.left_alone
        if any(own.groups[name].busy is not Busy.IDLE for name in own.left_alone):
            return False
        return not own.left_running or self._may_disarm(taken_back=False)

    def _say_farewell(self, name: str) -> None:
        """Not to an older hamgr while groups run here: it would understand that nothing does."""
        beat = self._membership.peers[name].heartbeat
        if not self.left_running or (beat is not None and beat.revision):
            self._outbox.send(name, Farewell((*self._own_groups.untold, *self.left_running)))

    def _may_disarm(self, taken_back: bool) -> bool:
        """The end of this daemon disarms its watchdog. While groups run here, whoever is coordinator later must know of
        the maintenance, so as not to count on it. taken_back: a quorum knows of a maintenance of the whole cluster."""
        spared = self._me.name in self._disk.state.spared
        if not self._me.watched or self._own_groups.all_stopped or taken_back or spared:
            return True
        if not self._told and (self._disk.state.maintenance or not self._election.following):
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
        waiting = set(coordinator.draft.state.left_alone())
        for one in coordinator.allocation.placing.turns() if waiting else ():
            if waiting.intersection(one.after):
                waiting.add(one.name)
        return any(
            target not in ("", self._me.name) and coordinator.view.owner(group) != target
            for group, target in coordinator.allocation.targets.items()
            if group not in coordinator.fence_limit.stuck and group not in waiting
        )

    def repeat(self) -> None:
        """Once a keepalive: say farewell again to those who have not acknowledged it."""
        if self._condition.farewell_until is not None:
            for name in self._membership.alive():
                if name not in self._acknowledged:
                    self._say_farewell(name)

    def acknowledged(self, name: str) -> None:
        self._acknowledged.add(name)

    def farewell_of(self, now: float, peer: Peer, untold: tuple[str, ...]) -> None:
        """A peer says that nothing runs there, and nothing will in this life of it."""
        incarnation = peer.incarnation
        self._outbox.send(peer.name, FarewellAck())
        self._membership.left(peer.name, untold)
        but = f", except perhaps {', '.join(untold)} (state unknown)" if untold else ""
        self._outbox.tell(Kind.NODE_LEFT, f"{peer.name} has left cleanly: nothing runs there{but}", peer.name)
        if self._leadership.coordinator is not None:
            self._leadership.coordinator.view.farewell(peer.name, incarnation, untold)
        if self._election.following == peer.name:
            self._leadership.lose(now)
        self._agenda.decide_anew()
