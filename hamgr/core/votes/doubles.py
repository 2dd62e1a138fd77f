"""What a node makes of it that two machines speak as one: whom it believes, and what it tells people."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection

from hamgr.core.cluster_state import ClusterState, RosterEntry, Standing, newest
from hamgr.core.effects import Kind
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import LearnRequest
from hamgr.core.peers.identity import Life
from hamgr.core.peers.membership import Change, Membership
from hamgr.core.votes.leadership import Leadership


class Doubles:
    """The other nodes, as one node takes them. before: the cluster state that it had on disk when it started."""

    def __init__(
        self,
        me: ThisNode,
        outbox: Outbox,
        agenda: Agenda,
        disk: Disk,
        membership: Membership,
        leadership: Leadership,
        before: ClusterState,
    ) -> None:
        self._me = me
        self._outbox = outbox
        self._agenda = agenda
        self._disk = disk
        self._membership = membership
        self._leadership = leadership
        self._known = before
        was = next((one for one in before.roster if one.node == self._me.name), RosterEntry(self._me.name))
        self._copied = Life(was.incarnation, was.machine).surely_elsewhere(Life(self._me.incarnation, self._me.machine))
        """The disk was written on another machine. (What a new disk learns later says nothing of that.)"""
        self._asks = False
        self.acknowledged: set[str] = set()
        """Peers that an operator has confirmed off, until they are heard."""
        self._off: dict[str, int] = {}
        """By an operator's word: the life of a node in whose place another machine speaks by now."""

    def record(self, name: str) -> RosterEntry:
        """The last admitted life of a node, by the newest cluster state that we know."""
        if self._leadership.coordinator is not None:
            entry = self._leadership.coordinator.view.record(name)
        else:
            self._known = newest(self._known, self._disk.state)
            entry = next((one for one in self._known.roster if one.node == name), RosterEntry(name))
        entry = self._by_word(entry)
        if name in self.acknowledged:
            life = self._membership.peers[name].incarnation or entry.incarnation
            return dataclasses.replace(entry, incarnation=life, standing=Standing.ACKNOWLEDGED)
        return entry

    def acknowledge(self, name: str) -> None:
        """An operator says that this peer is off."""
        self.acknowledged.add(name)

    def take_back(self, names: Collection[str]) -> None:
        """That is not known any more."""
        self.acknowledged.difference_update(names)

    def inherited(self, state: ClusterState) -> ClusterState:
        """What a new coordinator begins with, and what operators have told this node since."""
        return dataclasses.replace(state, roster=tuple(map(self._by_word, state.roster)))

    def _by_word(self, entry: RosterEntry) -> RosterEntry:
        if entry.standing is Standing.MEMBER and self._off.get(entry.node) == entry.incarnation:
            return dataclasses.replace(entry, standing=Standing.ACKNOWLEDGED)
        return entry

    def is_up(self, name: str) -> None:
        """A peer is heard again. That an operator has called it off holds for its former machine alone from now on."""
        if name not in self.acknowledged:
            return
        self.acknowledged.discard(name)
        entry = self.record(name)
        if self._membership.peers[name].life.surely_elsewhere(Life(entry.incarnation, entry.machine)):
            self._off[name] = entry.incarnation

    @property
    def may_be_copy(self) -> bool:
        """Our disk was written on another machine, and no coordinator has admitted this one. The other one may vote."""
        return self._copied and not self._admitted

    @property
    def _admitted(self) -> bool:
        return (self._me.name, self._me.incarnation) in {(one.node, one.incarnation) for one in self._disk.state.roster}

    @property
    def taken_in(self) -> bool:
        """This life may speak for the node: a coordinator has admitted it; or it is no copy, and none of the others has
        known another life better."""
        return self._admitted or (
            not self._copied
            and all(peer.own_name.is_ours or peer.name in self.acknowledged for peer in self._membership.peers.values())
        )

    def found(self, change: Change, name: str) -> None:
        """Another machine than the one that we know speaks as this node."""
        self._outbox.tell(Kind.NODE_DOUBLE, self._text(name), name)
        # The cluster may have taken the machine in while we were away.
        self._asks = self._asks or change is Change.STRANGE
        self._agenda.decide_anew()

    def _text(self, name: str) -> str:
        if self._membership.peers[name].heard:
            return (
                f"two machines speak as {name}: one is a copy of the other (a cloned disk,"
                f" a restored snapshot). {self._me.name} goes on with the one that it knew first;"
                " switch the other one off"
            )
        return (
            f"a different machine speaks as {name}, and is not admitted:"
            f" the former one is not known to be off. If you have checked that it is off: hamgr fence ack {name}"
        )

    def pulse(self, now: float) -> None:
        """Once a keepalive."""
        self._asks = self._asks and bool(self._membership.doubled(now))
        for name in self._membership.alive() if self._asks else ():
            self._outbox.send(name, LearnRequest())

    def told(self, state: ClusterState) -> None:
        """What another node has on disk."""
        self._known = newest(self._known, state)

    def warnings(self, now: float) -> list[str]:
        found = [self._text(name) for name in self._membership.doubled(now)]
        if by := [peer.name for peer in self._membership.peers.values() if peer.own_name.disowned]:
            text = f"{', '.join(by)} hears another machine that speaks as {self._me.name}, and goes on with that one"
            found.append(f"{text}: this machine gets nothing to run; switch the copy off")
        if by := [peer.name for peer in self._membership.peers.values() if peer.own_name.refused]:
            text = f"{', '.join(by)} remembers another machine as {self._me.name}, and does not admit this one"
            found.append(
                f"{text}; if you have checked that the former one is off, run there: hamgr fence ack {self._me.name}"
            )
        if self._copied and not self.taken_in:
            found.append(
                f"the state directory of {self._me.name} comes from another machine:"
                " this one can't lead until a coordinator admits it; if it replaces the other machine: hamgr adopt"
            )
        return found
