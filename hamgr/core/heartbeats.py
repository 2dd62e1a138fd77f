"""Heartbeats: what a node says each keepalive, and what it makes of those it hears."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import Stamp
from hamgr.core.effects import Kind, Send
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox, groups_as_fact
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import REVISION, Heartbeat, microseconds
from hamgr.core.peers.delivery import Delivery
from hamgr.core.peers.membership import Change, Changed, Membership, Peer
from hamgr.core.peers.mesh import Mesh
from hamgr.core.status import runs_another
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.leases import Leases


@dataclass(eq=False, repr=False)
class Heartbeats:
    """The heartbeats of one node."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _election: Election
    _own_groups: OwnGroups
    _membership: Membership
    _mesh: Mesh
    _delivery: Delivery
    _leadership: Leadership
    _staged: StagedConfigs
    _arbitration: Arbitration
    _doubles: Doubles
    _condition: Condition
    _leases: Leases

    def __post_init__(self) -> None:
        self._said_load = 0
        """What we run, as we said last. Of two nodes who runs more shoots first: both must know who that is."""
        self._ran: dict[str, tuple[str, ...]] = {}
        """Peer -> the groups that it named last. A lost peer has no heartbeat any more."""

    def heard(self, now: float, link: str, peer: Peer, incarnation: int, beat: Heartbeat) -> None:
        """Take in a heartbeat; who leads, and in which epoch, is learned from it."""
        before = peer.heartbeat
        self.changes(now, self._membership.heartbeat(now, link, peer.name, incarnation, beat))
        if peer.heartbeat is not beat or not peer.heard:
            return  # whoever does not hear us leads us nowhere
        self._ran[peer.name] = beat.running
        if before is None or _substance(before) != _substance(beat):
            self._agenda.decide_anew()
            self._mesh.look_again()
        if (before is None or before.config != beat.config) and runs_another(self._me.config, beat.config):
            text = (
                f"{peer.name} runs another configuration file than {self._me.name}: they may act on different settings"
            )
            self._outbox.tell(Kind.WARNING, text, peer.name, own=self._me.config, other=beat.config)
        election = self._election
        declares = beat.coordinator == peer.name
        if declares and beat.epoch >= election.epoch:
            if self._leadership.coordinator is not None and beat.epoch == election.epoch:
                self._two_coordinators(peer.name, beat.epoch)
            else:
                self._leadership.follow(peer.name, beat.epoch)
        elif beat.initialised and beat.epoch > election.epoch:
            if beat.coordinator or election.following in ("", self._me.name, peer.name):
                self._leadership.later_epoch(now, beat.epoch)
            # Else it only stands, or stood: that takes us from no coordinator. Ours hears it too, or it can't join.
        elif election.following == peer.name and not declares:
            self._leadership.lose(now)

    def _two_coordinators(self, other: str, epoch: int) -> None:
        """Votes were forged or forgotten (a store was put back from a backup, say). Neither goes on with this epoch."""
        self._outbox.tell(
            Kind.WARNING,
            f"{other} claims to be coordinator of epoch {epoch} as well as {self._me.name}:"
            " a record of votes was lost or restored from a backup; a new election follows",
            other,
        )
        self._leadership.later_epoch(self._outbox.now, epoch + 1)

    def changes(self, now: float, changes: list[Changed]) -> None:
        """Tell what became of peers and links, and draw the conclusions."""
        for changed in changes:
            name, link = changed.node, changed.link
            match changed.change:
                case Change.CANDIDATE:
                    self._send_to(now, name)
                case Change.DOUBLE | Change.STRANGE:
                    self._doubles.found(changed.change, name)
                case Change.LINK_UP:
                    self._outbox.tell(Kind.LINK_UP, f"link {link} to {name} works", name, link=link)
                case Change.LINK_DOWN:
                    text = f"link {link} to {name} is down: nothing heard for {changed.silent_for * 1000:.0f} ms"
                    self._outbox.tell(Kind.LINK_DOWN, text, name, link=link)
                case _:
                    self._liveness_changed(now, changed)

    def _liveness_changed(self, now: float, changed: Changed) -> None:
        name, silent_ms = changed.node, f"{changed.silent_for * 1000:.0f}"
        match changed.change:
            case Change.UP:
                self._doubles.is_up(name)
                self._outbox.tell(Kind.NODE_UP, f"{name} is heard", name)
                self._agenda.beat_soon()
            case Change.RESTARTED:
                self._outbox.tell(Kind.NODE_UP, f"{name} has restarted", name, restarted="yes")
                self._life_is_over(now, name)
            case Change.SUSPECTED:
                why = f"nothing heard for {silent_ms} ms"
                if changed.cut_off:
                    why = f"every link from here to it is down: {'; '.join(self._membership.own_down.values())}"
                self._outbox.tell(Kind.NODE_SUSPECTED, f"{name} is suspected: {why}", name, silent_ms=silent_ms)
            case Change.TRUSTED:
                self._outbox.tell(Kind.NODE_UP, f"{name} is heard again", name)
            case Change.DEAD:
                why = "it does not hear us" if changed.deaf else "no link hears it"
                text = f"{name} is dead: {why} for {silent_ms} ms"
                heard = self._membership.peers[name].link_heard
                facts = {
                    "links_ms": " ".join(f"{link}:{(now - at) * 1000:.0f}" for link, at in heard.items()),
                    "ran": groups_as_fact(self._ran.get(name, ())),
                    "deaf": "yes" * changed.deaf,
                    "own_down": "; ".join(f"{link}: {why}" for link, why in self._membership.own_down.items()),
                }
                facts = {key: fact for key, fact in facts.items() if fact}
                self._outbox.tell(Kind.NODE_DEAD, text, name, silent_ms=silent_ms, **facts)
                self._life_is_over(now, name)
        self._agenda.decide_anew()
        self._mesh.look_again()

    def _life_is_over(self, now: float, name: str) -> None:
        self._election.forget_vote(name)
        self._agenda.beat_soon()
        if self._election.following == name:
            self._leadership.lose(now)

    def own_link_changed(self, now: float, link: str, up: bool, reason: str) -> None:
        kind, what = (Kind.LINK_UP, "works") if up else (Kind.LINK_DOWN, "is down")
        self._outbox.tell(kind, f"own link {link} {what}: {reason}", self._me.name, link=link)
        self.changes(now, self._membership.link_changed(link, up, reason))

    def send_if_wanted(self, now: float) -> None:
        if self._agenda.beats or (self._me.spec.two_node and self._own_groups.load != self._said_load):
            self.send(now)

    def send(self, now: float) -> None:
        """Say to everybody that we live, and to the arbiter."""
        self._agenda.beat_sent()
        if self._condition.farewell_until is not None:
            return
        beat = self._make(now)
        self._said_load = beat.load
        for name in self._membership.peers:
            self._send(now, name, beat)
        self._arbitration.report(now)

    def _send(self, now: float, name: str, beat: Heartbeat) -> None:
        for life in self._membership.addressees(now, name):
            self._outbox.at_once(Send(name, life, beat, self._delivery.announced(name, life)))

    def _send_to(self, now: float, name: str) -> None:
        if self._condition.farewell_until is None:
            self._send(now, name, self._make(now))

    def _make(self, now: float) -> Heartbeat:
        hears = (self._me.name, *self._membership.alive())
        following = self._election.following
        if self._leadership.coordinator is not None and now >= self._leases.until:
            following = ""
        return Heartbeat(
            sent_us=microseconds(now),
            epoch=self._election.epoch,
            coordinator=following,
            stored=self._disk.state.stamp,
            initialised=self._election.initialised,
            load=self._own_groups.load,
            leaving=self._condition.leaving,
            echoes=self._membership.echoes(),
            running=self._own_groups.running,
            config=self._me.config,
            staged=self._staged.said(),
            applied=self._staged.applied,
            settled=self._leadership.coordinator.draft.settled if self._leadership.coordinator is not None else Stamp(),
            hears=() if self._mesh.small else hears,
            mesh=() if self._mesh.small or len(self._mesh.best) == len(hears) else tuple(sorted(self._mesh.best)),
            reset_ms=self._leases.reset_ms,
            machine=self._me.machine,
            revision=REVISION,
        )


def _substance(beat: Heartbeat) -> tuple[object, ...]:
    """What of a heartbeat decisions depend on, beyond that it came."""
    pushed = (beat.staged, beat.applied)
    others = (beat.hears, beat.mesh)
    return (beat.epoch, beat.coordinator, beat.stored, beat.initialised, beat.leaving, beat.reset_ms, pushed, others)
