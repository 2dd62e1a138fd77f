"""Decides which life speaks for a node when two do: a copy of a machine has the original's name, key and votes.

A daemon that is started anew takes the place of its former life as soon as that one's stream has ended, or was silent
for a deadtime. Whoever goes on speaking beside the other is no former life. Then the life stays that the cluster state
names as a member; without one, the life that was here first.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True)
class _Speaker:
    """A life of a node. Times in seconds, monotonic; deadtime: as it says itself. open: it has a stream."""

    life: int
    source: str
    since: float
    heard: float
    deadtime: float
    open: bool = True

    def speaks(self, now: float) -> bool:
        return now < self.heard + self.deadtime


class Seats:
    """One seat for each node of a cluster."""

    def __init__(self, now: float) -> None:
        self._born = now
        self._seated: dict[str, _Speaker] = {}
        self._beside: dict[str, _Speaker] = {}
        """Who else speaks as that node; the newest of them."""

    def takes(self, now: float, node: str, life: int, source: str, deadtime: float, member: int) -> bool:
        """It has spoken: does it speak for the node? member: the node's life by the cluster state; 0: it names none."""
        seated = self._seated.get(node)
        if seated is not None and seated.life == life:
            seated.source, seated.heard, seated.deadtime, seated.open = source, now, deadtime, True
            return True
        other = self._beside.get(node)
        if other is None or other.life != life or not other.speaks(now):
            other = self._beside[node] = _Speaker(life, source, now, now, deadtime)
        other.source, other.heard, other.deadtime = source, now, deadtime
        if self._taken(now, seated, other, member):
            return False
        del self._beside[node]
        if seated is not None and seated.speaks(now) and _lasts(now, other):
            self._beside[node] = seated
        self._seated[node] = other
        return True

    def _taken(self, now: float, seated: _Speaker | None, other: _Speaker, member: int) -> bool:
        if seated is None:
            # The member has the time of a deadtime to find us, whoever was quicker.
            return member not in (0, other.life) and now < self._born + other.deadtime
        if not seated.speaks(now):
            return False
        if not _lasts(now, other):
            return seated.open
        return member != other.life

    def left(self, node: str, life: int) -> None:
        """Its stream has ended."""
        seated = self._seated.get(node)
        if seated is not None and seated.life == life:
            seated.open = False

    def double(self, now: float, node: str, life: int) -> str:
        """From where somebody else surely speaks as this node, too; "" if nobody does."""
        seated, other = self._seated.get(node), self._beside.get(node)
        if seated is None or other is None or not seated.speaks(now) or not other.speaks(now) or not _lasts(now, other):
            return ""
        return other.source if seated.life == life else seated.source


def _lasts(now: float, other: _Speaker) -> bool:
    """What a former life said last may be under way for long, and then comes all at once."""
    return now >= other.since + other.deadtime
