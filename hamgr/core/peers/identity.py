"""Which life speaks for a node when two do: a copy of a machine has the original's name, keys and records.

A daemon that starts anew takes the place of its last life: at once if its clock goes on where that one's was, since
that is the same boot of one machine; after a reboot when the last life has been silent. A life on another machine takes
the place only when the last one is known to be off. Whoever speaks beside the life that we know is refused, and people
are told.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import TypeVar

from hamgr.core.cluster_state import RosterEntry, Standing
from hamgr.core.messages import Echo, Heartbeat

MAX_NEWCOMERS = 4
"""Lives of one peer that are remembered at a time beside the known one; the oldest gives way."""

STEADY = 3
"""Deadtimes after which somebody who speaks all the time, and does not hear us, is no recording."""

MAX_PAST = 64
"""Past lives, and doubles, of one peer that are remembered."""

NOT_HEARD = 0
"""The stamp in an echo of a life that a node only remembers: it had the place of the one that it refuses."""

OFF = frozenset({Standing.LEFT, Standing.FENCED, Standing.ACKNOWLEDGED})

T = TypeVar("T")


class Succession(enum.Enum):
    """May a life take the place of the one that we know?"""

    TAKEN = "taken"
    WAITS = "waits"
    """The last one was heard a moment ago. If it is over, its silence will tell."""
    REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class Life:
    """incarnation 0: we know none. machine: as in `Heartbeat`."""

    incarnation: int = 0
    machine: int = 0

    def surely_elsewhere(self, other: Life) -> bool:
        """These are two machines. Nodes that don't say on which one they run may share it."""
        return 0 not in (self.machine, other.machine) and self.machine != other.machine


def runs_nothing(record: RosterEntry) -> bool:
    return record.standing in OFF and not record.untold


def last_at_work(record: RosterEntry) -> Life:
    """The last life of a node that was a member, if it is not known to be off."""
    return Life() if runs_nothing(record) else Life(record.incarnation, record.machine)


def succession(new: Life, known: Life, record: RosterEntry, off: bool, over: bool, double: bool) -> Succession:
    """Who speaks for a node from now on. `new` has proven that it lives.

    record: of this node in the newest cluster state that we know. off: the known life is. over: it is, if the new one
    runs on the same machine. double: the new one was heard beside the known one, or runs on such a machine.
    """
    member = last_at_work(record)
    if new.incarnation == member.incarnation:
        return Succession.TAKEN
    if record.standing is Standing.ACKNOWLEDGED and known.incarnation in (0, record.incarnation):
        return Succession.TAKEN
    if not known.incarnation:
        return Succession.REFUSED if new.surely_elsewhere(member) else Succession.TAKEN
    if double or (new.surely_elsewhere(known) and not off):
        return Succession.REFUSED
    return Succession.TAKEN if off or over else Succession.WAITS


@dataclass(slots=True)
class Newcomer:
    """A life that is not the one that we know. since_us: what it echoes proves that it lives if we sent it after that.
    proven_us: when it first did; 0: it did not yet. echoed_us: our newest stamp that it echoed. waits: for the silence
    of the known life. offset_us: of its clock to ours. told: that it was refused."""

    life: Life
    since_us: int
    heard_at: float
    link: str
    beat: Heartbeat
    echoed_us: int = 0
    proven_us: int = 0
    offset_us: int = 0
    waits: bool = False
    told: bool = False
    _began_at: float = 0.0
    _first_offset_us: int = 0

    def __post_init__(self) -> None:
        self._began_at = self.heard_at
        self._first_offset_us = _offset_us(self.heard_at, self.beat)

    def set_waiting(self, waits: bool) -> None:
        self.waits = waits

    def refuse(self) -> None:
        self.told = True

    def is_steady(self, deadtime: float) -> bool:
        """It has spoken for long, and each time of that moment: a recording does not."""
        moved = abs(self.offset_us - self._first_offset_us) / 1_000_000
        return self.heard_at >= self._began_at + STEADY * deadtime and moved < deadtime / 4

    def hear(self, now: float, link: str, beat: Heartbeat, echoed_us: int) -> None:
        self.heard_at, self.link = now, link
        if beat.sent_us >= self.beat.sent_us:
            self.beat = beat
            self.offset_us = _offset_us(now, beat)
        self.echoed_us = max(self.echoed_us, echoed_us)
        if not self.proven_us and self.echoed_us >= self.since_us:
            self.proven_us = int(now * 1_000_000)


@dataclass(slots=True)
class OtherLives:
    """Those of one peer, beside the one that we know. past: when, by our clock, each was taken to be over. doubles:
    those that spoke beside the known one."""

    newcomers: dict[int, Newcomer] = field(default_factory=dict)
    past: dict[int, int] = field(default_factory=dict)
    doubles: dict[int, Life] = field(default_factory=dict)

    def hear(self, now: float, link: str, incarnation: int, beat: Heartbeat, echoed_us: int) -> Newcomer | None:
        """Take in what another life says; None if it is a past one, of which packets are still under way."""
        newcomer = self.newcomers.get(incarnation)
        if newcomer is None:
            since_us = self.past.get(incarnation, int(now * 1_000_000))
            if incarnation in self.past and echoed_us <= since_us:
                return None
            while len(self.newcomers) >= MAX_NEWCOMERS:
                del self.newcomers[next(iter(self.newcomers))]
            life = Life(incarnation, beat.machine)
            newcomer = self.newcomers[incarnation] = Newcomer(life, since_us, now, link, beat)
        newcomer.hear(now, link, beat, echoed_us)
        return newcomer

    def is_over(self, incarnation: int, now: float) -> None:
        _remember(self.past, incarnation, int(now * 1_000_000))

    def fresh(self, since: float) -> Iterator[Newcomer]:
        """Those that were heard after that."""
        return (one for one in self.newcomers.values() if one.heard_at > since)

    @property
    def successor(self) -> Newcomer | None:
        """Of those that wait for the silence of the known life, the one that was heard last."""
        waiting = [one for one in self.newcomers.values() if one.waits]
        return max(waiting, key=lambda one: one.heard_at, default=None)

    def to_speak_to(self, since: float) -> Iterator[int]:
        """Those that may live: nobody takes what names another life, and so could not prove itself. With them those
        that were taken to be over after `since`, by their silence alone."""
        yield from (one.life.incarnation for one in self.fresh(since))
        yield from (
            life for life, at_us in self.past.items() if at_us > since * 1_000_000 and life not in self.newcomers
        )

    def beside(self, echoed_us: int, deadtime: float) -> list[Newcomer]:
        """The known life echoes this stamp of ours. Who had proven itself before we sent it is no successor: both live.
        A copy with an address of its own hears nothing, and proves nothing, but goes on speaking."""
        found = [
            one
            for one in self.newcomers.values()
            if 0 < one.proven_us < echoed_us or (one.since_us < echoed_us and one.is_steady(deadtime))
        ]
        news = [one for one in found if one.life.incarnation not in self.doubles]
        for one in news:
            _remember(self.doubles, one.life.incarnation, one.life)
        return news

    def is_double(self, new: Life, known: Life) -> bool:
        """It was heard beside the known life, or another life of its machine was."""
        if new.incarnation in self.doubles:
            return True
        machines = {one.machine for one in self.doubles.values()}
        return new.machine in machines and new.surely_elsewhere(known)


@dataclass(slots=True)
class OwnName:
    """What a peer's heartbeats say of our own name. is_ours: the peer knows no other life of it better. disowned: it
    does, and goes on hearing that life. refused: it only remembers it, and does not know that its machine is off."""

    is_ours: bool = True
    disowned: bool = False
    refused: bool = False
    _life: int = 0
    _since_us: int = 0

    def take(self, me: str, incarnation: int, echoes: Iterable[Echo], quiet_time: float) -> None:
        """A peer names the life that it knows before those that have to prove themselves."""
        known = next((echo for echo in echoes if echo.node == me), None)
        self.is_ours = known is None or known.incarnation == incarnation
        self.refused = known is not None and not self.is_ours and known.sent_us == NOT_HEARD
        if known is None or self.is_ours:
            self.disowned, self._life = False, 0
        elif known.incarnation != self._life:
            self._life, self._since_us = known.incarnation, known.sent_us
        elif known.sent_us >= self._since_us + quiet_time * 1_000_000:
            self.disowned = True  # not what our last life said before its end


def _offset_us(now: float, beat: Heartbeat) -> int:
    return int(now * 1_000_000) - beat.sent_us


def _remember(those: dict[int, T], incarnation: int, what: T) -> None:
    those[incarnation] = what
    while len(those) > MAX_PAST:
        del those[next(iter(those))]
