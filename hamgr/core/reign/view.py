"""The view of a coordinator: which lives of which nodes are its members, and how the others stand."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from hamgr.core.cluster import GroupState
from hamgr.core.cluster_state import ClusterState, RosterEntry, Stamp, Standing
from hamgr.core.effects import Kind
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.connected_set import ConnectedSet, Merits
from hamgr.core.peers.identity import last_at_work, runs_nothing
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.peers.mesh import Mesh
from hamgr.core.placing.hindrance import resting
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.fence_plans import FencePlans, PlanState
from hamgr.core.reign.left_alone import with_found_groups
from hamgr.core.reign.members import MemberRecord
from hamgr.core.reign.watchdogs import Watchdogs

FIRST_WORD = 2
"""Keepalives after our start within which the last life of a node has surely spoken, if it goes on beside a new one."""

JOINING = 2
"""Keepalives within which those whom a new coordinator hears follow it, if they do."""


class OwnFacts(NamedTuple):
    """What the coordinator knows of its own node, and of the others by their heartbeats. outdated: its file is older
    than what was committed."""

    stored: Stamp = Stamp()
    reset_ms: int = 0
    outdated: bool = False
    leaving: bool = False


@dataclass(eq=False, repr=False)
class View:
    """members: by name. joined: those that the last `update` took in; they have not been sent the view yet."""

    _me: ThisNode
    _outbox: Outbox
    _membership: Membership
    _draft: Draft
    _plans: FencePlans
    _watchdogs: Watchdogs

    def __post_init__(self) -> None:
        self.members: dict[str, MemberRecord] = {}
        self.joined: list[str] = []
        self.connected = ConnectedSet(self._me.name, self._me.spec.names, self._me.spec.tie_breaker)
        self._own = OwnFacts()
        self._began = self._outbox.now
        self._inherited = {
            one.node: life.incarnation for one in self._draft.state.roster if (life := last_at_work(one)).incarnation
        }

    # -- who comes and goes -------------------------------------------------------------------------------------

    def update(self, own: OwnFacts) -> None:
        """Take in who joined, and drop who is lost."""
        self._own = own
        self.joined.clear()
        self._admit(self._me.name, self._me.incarnation, self._membership.machine)
        for peer in self._membership.peers.values():
            member = self.members.get(peer.name)
            if member is not None and (not peer.heard or peer.incarnation != member.incarnation):
                del self.members[peer.name]
            plan = self._plans.plans.get(peer.name)
            if peer.heard and plan is not None and peer.name not in self.members:
                if plan.state is PlanState.RUNNING:
                    continue
                if plan.state is PlanState.CONFIRMED or not plan.by_operator:
                    self._plans.forget(peer.name)
            if self._follows(peer):
                self._admit(peer.name, peer.incarnation, peer.machine)
        self._draft.unpin({group for group, node in self._draft.pins.items() if not self._may_keep_pin(group, node)})
        if parts := self._draft.state.parts:
            self._draft.amend(parts=tuple(with_found_groups(part, self.members) for part in parts))
        self._count_watchdogs()

    def _count_watchdogs(self) -> None:
        sparing = self._to_be_spared()
        if spared := self._draft.state.spared:
            self._draft.amend(spared=tuple(name for name in spared if name in sparing))
        if self._draft.state.maintenance:
            self._watchdogs.take_back()
        else:
            said = self.said_of_disks()
            self._watchdogs.note((name, 0 if name in sparing else reset, stored) for name, reset, stored in said)

    def _to_be_spared(self) -> list[str]:
        """See `hamgr.core.reign.watchdogs`. Not a node with a wiped disk: it may have confirmed a later state."""
        state, found = self._draft.state, []
        for name in self._me.spec.names if state.network or state.parts else ():
            beat = self._membership.peers[name].heartbeat if name != self._me.name else None
            if self._draft.standing(name) is not Standing.MEMBER or (beat is not None and not beat.initialised):
                continue
            leaves = name in self.members and (self._own.leaving if beat is None else beat.leaving)
            if state.network or (leaves and any(map(self.members[name].has, state.left_alone()))):
                found.append(name)
        return found

    def spare(self, known_to_quorum: Callable[[], bool]) -> bool:
        """Spare the nodes that shall be, once a quorum knows that their watchdogs don't count. True if that is news.
        known_to_quorum: of the state on our own disk."""
        draft = self._draft
        ready = tuple(name for name in self._to_be_spared() if not draft.roster[name].reset_ms)
        if ready == draft.state.spared or draft.state != draft.published:
            return False
        if self._own.stored != draft.published.stamp or not known_to_quorum():
            return False
        draft.amend(spared=ready)
        return True

    def stamped(self, before: ClusterState, state: ClusterState) -> None:
        """A new cluster state was published."""
        stamp = state.stamp
        for member in self.members.values():
            member.named_in(stamp)
        self._watchdogs.stamped(stamp, state.maintenance, state.spared)
        if _admitted(before) != _admitted(state) or stamp.view == 1:
            text = f"view {stamp.epoch}.{stamp.view}: {', '.join(self.members)}"
            self._outbox.tell(Kind.VIEW, text, self._me.name, members=" ".join(self.members))

    def _follows(self, peer: Peer) -> bool:
        beat = peer.heartbeat
        return (
            peer.heard
            and beat is not None
            and beat.epoch == self._draft.state.stamp.epoch
            and beat.coordinator == self._me.name
        )

    def _admit(self, node: str, incarnation: int, machine: int) -> None:
        if node not in self.members:
            last = self._draft.roster[node]
            counted = last.reset_ms if last.standing is Standing.MEMBER else 0
            entry = RosterEntry(node, incarnation, Standing.MEMBER, counted, machine)
            # A life that some view of this reign named already needs no new view.
            known = last == entry and self._draft.published.stamp.view > 0
            self._draft.enter(entry)
            self.members[node] = MemberRecord(incarnation, self._draft.published.stamp if known else Stamp())
            self.joined.append(node)
            beat = self._membership.peers[node].heartbeat if node != self._me.name else None
            others = [name for name in self._draft.state.upgraded if name != node and name in self._draft.roster]
            self._draft.amend(upgraded=tuple(sorted([*others, node] if beat is None or beat.revision else others)))

    def _may_keep_pin(self, group: str, node: str) -> bool:
        """Not where the group failed: it would be brought back there as soon as that may be tried again."""
        peer = self._membership.peers.get(node)
        if node != self._me.name and (peer is None or not peer.heard):
            return False
        member = self.members.get(node)
        if member is None or member.report is None:
            return True
        failed = group in member.groups and member.groups[group].barred
        return not failed and not self.resting(node)

    def farewell(self, node: str, incarnation: int, untold: tuple[str, ...] = ()) -> None:
        self.members.pop(node, None)
        self._plans.forget(node)
        machine = self._membership.peers[node].machine if untold else 0  # no copy of it can tell what runs there
        self._draft.enter(RosterEntry(node, incarnation, Standing.LEFT, machine=machine, untold=untold))

    def inherit_farewells(self, farewells: Mapping[str, tuple[int, tuple[str, ...]]]) -> None:
        """Farewells that we heard as a follower: the last coordinator may not have recorded them anymore."""
        for node, (incarnation, untold) in farewells.items():
            entry = self._draft.roster[node]
            off_since = untold and entry.incarnation == incarnation and runs_nothing(entry)
            if entry.incarnation in (incarnation, 0) and not off_since:
                left = dataclasses.replace(entry, incarnation=incarnation, standing=Standing.LEFT, untold=untold)
                self._draft.enter(left)

    def fenced(self, node: str, incarnation: int) -> None:
        self.members.pop(node, None)
        known = self._membership.peers[node].incarnation or incarnation
        self._draft.enter(RosterEntry(node, known, Standing.FENCED))

    def acknowledged(self, node: str) -> None:
        self.members.pop(node, None)
        self._plans.acknowledged(node)
        entry = self._draft.roster[node]
        incarnation = self._membership.peers[node].incarnation or entry.incarnation
        self._draft.enter(RosterEntry(node, incarnation, Standing.ACKNOWLEDGED))

    def expect(self, node: str) -> None:
        """A node is added that never was in the cluster: until it is heard, nothing runs there."""
        if node not in self._draft.roster:
            self._draft.enter(RosterEntry(node, 0, Standing.LEFT))

    def choose_connected(
        self,
        now: float,
        mesh: Mesh,
        weight: Callable[[Collection[str]], int],
        enough: Callable[[Collection[str]], bool],
        load: int,
    ) -> frozenset[str]:
        """Who goes on when not all members hear each other. The set for whose sake we shall give up, if there is one.

        load: what this node runs, by priority.
        """

        def merits(node: str) -> Merits:
            member = self.members[node]
            runs = load if node == self._me.name else self._membership.peers[node].load
            return Merits(member.report.health if member.report is not None else 0, runs)

        before = set(self.connected.outside)
        lives = {node: member.incarnation for node, member in self.members.items()}
        heard = self._membership.alive() if now < self._began + JOINING * self._me.spec.timing.keepalive else []
        coming = frozenset(node for node in heard if node not in lives)
        self.connected.draw(now, mesh, lives, coming, weight, enough, merits)
        for node, why in self.connected.outside.items():
            if node not in before:
                inside = ", ".join(name for name in self._me.spec.names if name in self.connected.inside)
                self._outbox.tell(Kind.NODE_OUTSIDE, f"{node} runs nothing: {why}; {inside} go on", node)
        return self.connected.better

    # -- what is known of them ----------------------------------------------------------------------------------

    def unsure(self, now: float, node: str) -> bool:
        """Another machine speaks as this node, or may do so: we started a moment ago, and heard a life that no cluster
        state names before the one that it names."""
        peer = self._membership.peers[node]
        known = self._inherited.get(node, peer.incarnation) == peer.incarnation
        unheard = not known and now < self._me.started_at + FIRST_WORD * self._me.spec.timing.keepalive
        return unheard or self._membership.unsure(now, node)

    def record(self, node: str) -> RosterEntry:
        """Who is a member. The life that was one before this reign is the right one if it still speaks, whoever else
        was heard first."""
        entry, first = self._draft.roster.get(node, RosterEntry(node)), self._inherited.get(node, 0)
        if entry.standing is Standing.MEMBER and first in self._membership.peers[node].others.newcomers:
            return dataclasses.replace(entry, incarnation=first)
        return entry

    def said_of_disks(self) -> Iterator[tuple[str, int, Stamp]]:
        """Each member with what its heartbeats say of its watchdog, and of the state on its disk."""
        for name in self.members:
            beat = self._membership.peers[name].heartbeat if name != self._me.name else None
            if name == self._me.name:
                yield name, self._own.reset_ms, self._own.stored
            elif beat is not None:
                yield name, beat.reset_ms, beat.stored

    def stored_by_members(self) -> bool:
        """Each member has the newest cluster state on disk."""
        return all(stored >= self._draft.published.stamp for _name, _reset, stored in self.said_of_disks())

    def hears(self, node: str) -> bool:
        return node in self._membership.alive()

    def outdated(self, node: str) -> bool:
        """It missed the configuration that the cluster runs, or is about to start anew with it."""
        beat = self._membership.peers[node].heartbeat if node != self._me.name else None
        return (
            self._own.outdated if node == self._me.name else beat is not None and beat.missed(self._draft.state.config)
        )

    def resting(self, node: str) -> str:
        """Why a member runs no groups until somebody changes that; "" if it may."""
        report = self.members[node].report
        if report is None:
            return f"{node} has not reported yet"
        return resting(node, report.standby, report.unfit) or self.connected.outside.get(node, "")

    def owner(self, group: str) -> str:
        """The member that has the group, in any state but stopped; "" for none."""
        for node, member in self.members.items():
            if member.report is not None and member.state(group) is GroupState.STARTED:
                return node
        for node, member in self.members.items():
            if member.report is not None and member.state(group) not in (GroupState.STOPPED, GroupState.UNKNOWN):
                return node
        return ""

    def silent(self) -> list[str]:
        """The members that have not reported all their groups in this epoch."""
        return [node for node, member in self.members.items() if member.report is None or not member.report.probed]


def _admitted(state: ClusterState) -> set[str]:
    return {entry.node for entry in state.roster if entry.standing is Standing.MEMBER}
