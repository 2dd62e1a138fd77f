"""Compares the time of day with the other nodes, for the status, and for one line of time in the journal.

No takeover depends on the time of day. Certificates, failback windows and the times that people read do.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from hamgr.links.quality import Clocks
from hamgr.machine.words import about

EVERY = 10.0
"""Seconds between two heartbeats of a link that carry the time: a serial line has few bytes to spare."""

TOLERATED = 60.0
"""Seconds by which two clocks may differ without a warning."""

FORGOTTEN = 60.0
"""Seconds after which the clock of a silent node is unknown again."""

DRIFT = 1e-4
"""Seconds a second by which two monotonic clocks may drift apart."""

LIVES = 4
"""Of a peer, whose offsets are remembered: its last events may come only after its next boot."""


class Offset(NamedTuple):
    """seconds: our monotonic clock minus a peer's. doubt: half the round trip. measured: when, by our clock."""

    seconds: float
    doubt: float
    measured: float

    def beyond_doubt(self, difference: float) -> float:
        """0 for a difference of two clocks that the way of a heartbeat explains. Clocks that agree stay so."""
        return difference if abs(difference) > self.doubt + 0.002 else 0.0


def doubt_of_clocks(tls_error: str) -> str:
    """Advice if TLS refused the other side's certificate for its dates; else ""."""
    for fault in ("is not yet valid", "has expired"):
        if f"certificate {fault}" in tls_error:
            return f"by this machine's clock, its certificate {fault}; compare the clocks with `date -u`"
    return ""


class WallClocks:
    """Each `now` is in seconds of the monotonic clock."""

    def __init__(self, node: str, wall: Callable[[], float] = time.time) -> None:
        self._node = node
        self._wall = wall
        self._sent: dict[tuple[str, str], float] = {}
        self._heard: dict[str, tuple[float, int]] = {}
        """Peer -> when it told its time, and that time."""
        self._offsets: dict[str, dict[int, Offset]] = {}

    def to_send(self, peer: str, link: str, now: float) -> int:
        """Seconds since 1970 for the next heartbeat; 0 if it carries none."""
        if now < self._sent.get((peer, link), -EVERY) + EVERY:
            return 0
        self._sent[peer, link] = now
        return max(1, int(self._wall()))

    def heard(self, peer: str, wall_s: int, now: float) -> None:
        if wall_s:
            self._heard[peer] = (now, wall_s)

    def measure(self, peer: str, life: int, clocks: Clocks, now_us: int) -> None:
        """As NTP does it (RFC 5905, 8): the heartbeat with the shortest round trip tells the offset best."""
        doubt, now = (now_us - clocks.echo_us - clocks.held_us) / 2e6, now_us / 1e6
        if not clocks.echo_us or doubt < 0:
            return
        seconds = (now_us - clocks.stamp_us) / 1e6 - doubt
        lives = self._offsets.setdefault(peer, {})
        if (old := lives.get(life)) is not None:
            aged = old.doubt + (now - old.measured) * DRIFT
            if aged < doubt and abs(seconds - old.seconds) <= aged + doubt:
                return
        lives[life] = Offset(seconds, doubt, now)
        if len(lives) > LIVES:
            del lives[next(iter(lives))]

    def offset(self, peer: str, life: int) -> Offset | None:
        return self._offsets.get(peer, {}).get(life)

    def warnings(self, now: float) -> Iterator[str]:
        for peer, (at, wall_s) in self._heard.items():
            ahead = wall_s + (now - at) - self._wall()
            if abs(ahead) > TOLERATED and now - at < FORGOTTEN:
                yield (
                    f"the clock of {peer} is {about(abs(ahead))} {'ahead of' if ahead > 0 else 'behind'} the clock of"
                    f" {self._node}. Times in logs and in the fence history will mislead you, and certificates may be"
                    " refused. Compare `date -u` on both nodes, and turn NTP on"
                )
