"""Who is alive, and on which links: the failure detector of one node.

A peer is alive while it is heard on any link within `deadtime` *and* echoes our own recent heartbeats; a peer that
talks but does not hear us is as lost as a silent one (an asymmetric partition looks the same from both sides).

A life of a peer's daemon (its incarnation) is believed only after it echoed a heartbeat that we sent after we first
heard of that life. Packets of earlier lives, kept and sent again by anybody, can't do that. Which of two that live
speaks for the peer is decided in `hamgr.core.peers.identity`.

All that changes a `Peer` is in this one file, so that a reader sees every way by which a node comes to count as dead.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from hamgr.core.cluster import Timing
from hamgr.core.cluster_state import RosterEntry
from hamgr.core.messages import MICROSECOND, Echo, Heartbeat, microseconds
from hamgr.core.peers.identity import (
    NOT_HEARD,
    Life,
    Newcomer,
    OtherLives,
    OwnName,
    Succession,
    last_at_work,
    runs_nothing,
    succession,
)


class Liveness(enum.Enum):
    UNSEEN = "unseen"
    ALIVE = "alive"
    SUSPECT = "suspect"
    DEAD = "dead"
    LEFT = "left"


HEARD = frozenset({Liveness.ALIVE, Liveness.SUSPECT})


class Change(enum.Enum):
    """What a heartbeat or the passing of time changed; the node turns it into announcements and decisions."""

    UP = "up"
    RESTARTED = "restarted"
    SUSPECTED = "suspected"
    TRUSTED = "trusted"
    DEAD = "dead"
    LINK_UP = "link-up"
    LINK_DOWN = "link-down"
    CANDIDATE = "candidate"
    DOUBLE = "double"
    """Two machines speak as this node."""
    STRANGE = "strange"
    """It speaks from another machine than before, and that one is not known to be off."""


@dataclass(frozen=True, slots=True)
class Changed:
    """silent_for: seconds since the peer (or the link) was heard."""

    change: Change
    node: str
    link: str = ""
    silent_for: float = 0.0
    deaf: bool = False
    cut_off: bool = False
    """SUSPECTED since no link of our own leads there now."""


@dataclass(slots=True)
class Peer:
    """One other node. incarnation 0: never proven. Times are seconds of our own monotonic clock."""

    name: str
    incarnation: int = 0
    liveness: Liveness = Liveness.UNSEEN
    heartbeat: Heartbeat | None = None
    """Its newest heartbeat, while it is heard."""
    heard_at: float = 0.0
    mutual_at: float = 0.0
    echoed_us: int = 0
    """Our newest stamp that this incarnation echoed; what leases are counted from."""
    newest_us: int = 0
    """Its newest stamp, which we echo."""
    offset_us: int = 0
    """Of its clock to ours."""
    barrier_us: int = 0
    """After a confirmed fence: heartbeats count again only when they echo a later stamp of ours."""
    said_us: int = 0
    """When, by our clock, its heartbeats began to say of its epoch and its disk what they say now."""
    load: int = 0
    """What it last said to run, by priority; kept when it is lost."""
    link_heard: dict[str, float] = field(default_factory=dict)
    link_up: dict[str, bool] = field(default_factory=dict)
    machine: int = 0
    """On which its incarnation runs, as in `Heartbeat`."""
    others: OtherLives = field(default_factory=OtherLives)
    own_name: OwnName = field(default_factory=OwnName)

    @property
    def life(self) -> Life:
        return Life(self.incarnation, self.machine)

    @property
    def heard(self) -> bool:
        return self.liveness is Liveness.ALIVE or self.liveness is Liveness.SUSPECT

    def says(self, now: float, beat: Heartbeat) -> None:
        """Its newest heartbeat."""
        before = self.heartbeat
        if before is None or (before.epoch, before.stored, before.initialised) != (
            beat.epoch,
            beat.stored,
            beat.initialised,
        ):
            self.said_us = microseconds(now)
        self.heartbeat = beat
        self.load = beat.load


class Membership:
    """The failure detector: `heartbeat` for what comes in, `expire` for the passing of time."""

    def __init__(
        self,
        me: str,
        incarnation: int,
        links: Mapping[str, tuple[str, ...]],
        timing: Timing,
        machine: int = 0,
        record: Callable[[str], RosterEntry] = RosterEntry,
    ) -> None:
        """links: each peer with the links that lead to it. machine: ours, as in `Heartbeat`. record: what the newest
        cluster state says of a node."""
        self.me = me
        self.incarnation = incarnation
        self.machine = machine
        self.timing = timing
        self.peers = {name: Peer(name) for name in links}
        self.links = dict(links)
        self.due = float("-inf")
        """Before this time (seconds) `expire` finds nothing. Heartbeats only put it off, so it is looked for anew when
        it has come, and not with each heartbeat of many nodes."""
        self.own_down: dict[str, str] = {}
        """Own links that don't work, by what the host sees of them, and why."""
        # Both directions' losses add up in an echo, and it is up to one keepalive older than the heartbeat.
        self.mutual_time = timing.deadtime + 2 * timing.keepalive
        self.quiet_time = min(timing.deadtime, max(timing.warntime, 2 * timing.keepalive))
        """Seconds of silence after which the last life of a machine that has booted is over."""
        self.record = record
        self.farewells: dict[str, tuple[int, tuple[str, ...]]] = {}
        """Node -> the life that said farewell to us, and the groups of which it said nothing; until it is back."""

    def alive(self) -> list[str]:
        """The other nodes that are heard and hear us, in configuration order."""
        return [peer.name for peer in self.peers.values() if peer.heard]

    def echoes(self) -> tuple[Echo, ...]:
        """What our next heartbeat says to have heard: of lost peers too, which else could not find us again, and of
        unproven incarnations, which prove themselves by it."""
        found = []
        for peer in self.peers.values():
            if peer.incarnation and peer.liveness is not Liveness.LEFT:
                found.append(Echo(peer.name, peer.incarnation, peer.newest_us))
            elif any(one.told for one in peer.others.newcomers.values()):
                # Whom we refuse shall know it: it must not go on with the arbiter, and have us fenced.
                found.append(Echo(peer.name, last_at_work(self.record(peer.name)).incarnation, NOT_HEARD))
            for incarnation, newcomer in peer.others.newcomers.items():
                found.append(Echo(peer.name, incarnation, newcomer.beat.sent_us))
        return tuple(found)

    def addressees(self, now: float, name: str) -> tuple[int, ...]:
        """The incarnations to put on a heartbeat to this peer, one packet each. 0, which every life takes, while none
        is known and heard."""
        peer = self.peers[name]
        if not peer.heard:
            return (0,)
        return (peer.incarnation, *peer.others.to_speak_to(now - self.timing.deadtime))

    def heartbeat(self, now: float, link: str, sender: str, incarnation: int, beat: Heartbeat) -> list[Changed]:
        peer = self.peers[sender]
        echoed = self._echo_of_me(beat, now)
        if incarnation != peer.incarnation:
            return self._another(now, link, peer, incarnation, beat, echoed)
        if peer.liveness is Liveness.LEFT or echoed < peer.barrier_us:
            return []
        changes: list[Changed] = []
        if beat.sent_us > peer.newest_us:
            peer.newest_us = beat.sent_us
            peer.offset_us = microseconds(now) - beat.sent_us
            peer.says(now, beat)
            peer.own_name.take(self.me, self.incarnation, beat.echoes, self.quiet_time)
            peer.heard_at = now
            if echoed > peer.echoed_us:
                peer.echoed_us = echoed
                peer.mutual_at = max(peer.mutual_at, echoed * MICROSECOND)
                if peer.others.newcomers:
                    changes += [
                        Changed(Change.DOUBLE, sender) for _ in peer.others.beside(echoed, self.timing.deadtime)
                    ]
            if not peer.heard:
                if now >= peer.mutual_at + self.mutual_time:
                    return changes
                peer.liveness = Liveness.ALIVE
                self.due = now
                self.farewells.pop(sender, None)
                changes.append(Changed(Change.UP, sender))
            elif peer.liveness is Liveness.SUSPECT:
                peer.liveness = Liveness.ALIVE
                self.due = now
                changes.append(Changed(Change.TRUSTED, sender))
        elif peer.newest_us - beat.sent_us > microseconds(self.timing.deadtime):
            return []
        if peer.heard:
            changes += self._link_heard(now, peer, link)
        return changes

    def is_copy(self, now: float, link: str, sender: str, incarnation: int, beat: Heartbeat) -> bool:
        """A heartbeat that another link brought already: noted for its link, and there is nothing more to it."""
        peer = self.peers.get(sender)
        if peer is None or incarnation != peer.incarnation or not peer.heard or not peer.link_up.get(link):
            return False
        if not 0 <= peer.newest_us - beat.sent_us <= microseconds(self.timing.deadtime):
            return False
        peer.link_heard[link] = now
        return True

    def _echo_of_me(self, beat: Heartbeat, now: float) -> int:
        newest = 0
        for echo in beat.echoes:
            if echo.node == self.me and echo.incarnation == self.incarnation:
                newest = max(newest, echo.sent_us)
        return newest if newest <= microseconds(now) else 0

    def _another(
        self, now: float, link: str, peer: Peer, incarnation: int, beat: Heartbeat, echoed: int
    ) -> list[Changed]:
        """Another life than the one that we know speaks as this peer."""
        is_new = incarnation not in peer.others.newcomers
        newcomer = peer.others.hear(now, link, incarnation, beat, echoed)
        if newcomer is None:
            return []
        if newcomer.proven_us:
            return self._succeeds(now, peer, newcomer)
        return [Changed(Change.CANDIDATE, peer.name)] if is_new else []

    def _succeeds(self, now: float, peer: Peer, newcomer: Newcomer) -> list[Changed]:
        """Take the newcomer for this peer from now on, if it may be."""
        record = self.record(peer.name)
        recorded_off = runs_nothing(record) and record.incarnation == peer.incarnation
        left = peer.liveness is Liveness.LEFT and not self.farewells.get(peer.name, (0, ()))[1]
        off = not peer.heard and (recorded_off or left or peer.barrier_us > 0)
        same_boot = abs(newcomer.offset_us - peer.offset_us) < microseconds(self.timing.keepalive)
        over = same_boot or not peer.heard or now >= peer.heard_at + self.quiet_time
        double = peer.others.is_double(newcomer.life, peer.life)
        found = succession(newcomer.life, peer.life, record, off, over, double)
        if found is Succession.TAKEN:
            return self._take(now, peer, newcomer)
        newcomer.set_waiting(found is Succession.WAITS)
        if newcomer.waits:
            self.due = min(self.due, peer.heard_at + self.quiet_time)
        elif not peer.heard and not newcomer.told:
            newcomer.refuse()
            return [Changed(Change.STRANGE, peer.name)]
        return []

    def _take(self, now: float, peer: Peer, newcomer: Newcomer) -> list[Changed]:
        was_heard = peer.heard
        self.farewells.pop(peer.name, None)
        if peer.incarnation:
            peer.others.is_over(peer.incarnation, now)
        peer.incarnation, peer.machine = newcomer.life.incarnation, newcomer.life.machine
        peer.liveness = Liveness.ALIVE
        peer.says(now, newcomer.beat)
        peer.own_name.take(self.me, self.incarnation, newcomer.beat.echoes, self.quiet_time)
        peer.heard_at = newcomer.heard_at
        peer.mutual_at = newcomer.echoed_us * MICROSECOND
        peer.echoed_us = newcomer.echoed_us
        peer.newest_us, peer.offset_us = newcomer.beat.sent_us, newcomer.offset_us
        peer.barrier_us = 0
        peer.others.newcomers.clear()
        self.due = now
        change = Change.RESTARTED if was_heard else Change.UP
        return [Changed(change, peer.name), *self._link_heard(newcomer.heard_at, peer, newcomer.link)]

    def part_with_strangers(self) -> None:
        """We have learned who was a member. A machine that we took for such a node, and that never was it, has to wait
        until the former one is known to be off."""
        for peer in self.peers.values():
            if peer.heard and peer.life.surely_elsewhere(last_at_work(self.record(peer.name))):
                self._lose(peer, Liveness.UNSEEN)
                peer.incarnation, peer.machine = 0, 0

    def unsure(self, now: float, name: str) -> bool:
        """Two lives speak as this peer, and nobody can tell which machine either is on."""
        peer = self.peers[name]
        fresh = peer.others.fresh(now - self.timing.deadtime)
        return any(
            one.life.incarnation in peer.others.doubles and not one.life.surely_elsewhere(peer.life) for one in fresh
        )

    def doubled(self, now: float) -> list[str]:
        """The peers as which another life speaks than the one that we know, and is refused."""
        since = now - self.timing.deadtime
        return [
            name
            for name, peer in self.peers.items()
            if any(one.told or one.life.incarnation in peer.others.doubles for one in peer.others.fresh(since))
        ]

    def link_changed(self, link: str, up: bool, reason: str) -> list[Changed]:
        """Our own side of a link went or came, by the host's word: that is known before any silence.

        A peer that no link leads to anymore is suspected at once; dead it is after its deadtime and not before, since
        our own cable says nothing of it.
        """
        if up:
            self.own_down.pop(link, None)
            return []
        self.own_down[link] = reason
        changes = []
        for peer in self.peers.values():
            if link not in self.links[peer.name]:
                continue
            peer.link_up[link] = False
            if peer.liveness is Liveness.ALIVE and all(name in self.own_down for name in self.links[peer.name]):
                peer.liveness = Liveness.SUSPECT
                changes.append(Changed(Change.SUSPECTED, peer.name, cut_off=True))
        return changes

    def _link_heard(self, now: float, peer: Peer, link: str) -> list[Changed]:
        peer.link_heard[link] = now
        if peer.link_up.get(link) or link in self.own_down:
            return []
        peer.link_up[link] = True
        self.due = now
        return [Changed(Change.LINK_UP, peer.name, link)]

    def expire(self, now: float) -> list[Changed]:
        """What silence has done by now: links down, nodes suspected, nodes dead."""
        changes: list[Changed] = []
        if now < self.due:
            return changes
        for peer in self.peers.values():
            if not peer.heard:
                continue
            successor = peer.others.successor
            if successor is not None and now >= peer.heard_at + self.quiet_time:
                successor.set_waiting(False)
                if now < successor.heard_at + self.timing.deadtime:
                    changes += self._succeeds(now, peer, successor)
            silent = now - peer.heard_at
            if now >= self._dead_at(peer):
                deaf = silent < self.timing.deadtime
                self._lose(peer, Liveness.DEAD)
                changes.append(Changed(Change.DEAD, peer.name, silent_for=silent, deaf=deaf))
                continue
            for link, up in peer.link_up.items():
                if up and now >= peer.link_heard[link] + self.timing.deadtime:
                    peer.link_up[link] = False
                    changes.append(Changed(Change.LINK_DOWN, peer.name, link, silent_for=now - peer.link_heard[link]))
            if peer.liveness is Liveness.ALIVE and now >= peer.heard_at + self.timing.warntime:
                peer.liveness = Liveness.SUSPECT
                changes.append(Changed(Change.SUSPECTED, peer.name, silent_for=silent))
        self.due = min(self.deadlines(), default=float("inf"))
        return changes

    def _dead_at(self, peer: Peer) -> float:
        return min(peer.heard_at + self.timing.deadtime, peer.mutual_at + self.mutual_time)

    def deadlines(self) -> Iterator[float]:
        """The times at which `expire` may find something new."""
        for peer in self.peers.values():
            if not peer.heard:
                continue
            yield self._dead_at(peer)
            if peer.others.successor is not None:
                yield peer.heard_at + self.quiet_time
            if peer.liveness is Liveness.ALIVE:
                yield peer.heard_at + self.timing.warntime
            for link, up in peer.link_up.items():
                if up:
                    yield peer.link_heard[link] + self.timing.deadtime

    def paused(self, duration: float, now: float) -> None:
        """Time in which we did not listen is nobody's silence (but counts in full for leases)."""
        for peer in self.peers.values():
            peer.heard_at = min(now, peer.heard_at + duration)
            peer.mutual_at = min(now, peer.mutual_at + duration)
            for link in peer.link_heard:
                peer.link_heard[link] = min(now, peer.link_heard[link] + duration)

    def fenced(self, name: str, now: float) -> None:
        """The peer is off: what is still in the wires of its last life says nothing anymore."""
        peer = self.peers[name]
        self._lose(peer, Liveness.DEAD)
        peer.barrier_us = microseconds(now) + 1
        peer.others.newcomers.clear()

    def left(self, name: str, untold: tuple[str, ...] = ()) -> None:
        """The peer said farewell; its incarnation will not speak again."""
        self.farewells[name] = self.peers[name].incarnation, untold
        self._lose(self.peers[name], Liveness.LEFT)

    @staticmethod
    def _lose(peer: Peer, liveness: Liveness) -> None:
        peer.liveness = liveness
        peer.heartbeat = None
        for link in peer.link_up:
            peer.link_up[link] = False
