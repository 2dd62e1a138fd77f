"""Compares the time of day with the other nodes, so that the status can name a clock that is wrong.

No takeover depends on the time of day. Certificates, failback windows and the times that people read do.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

from hamgr.machine.words import about

EVERY = 10.0
"""Seconds between two heartbeats of a link that carry the time: a serial line has few bytes to spare."""

TOLERATED = 60.0
"""Seconds by which two clocks may differ without a warning."""

FORGOTTEN = 60.0
"""Seconds after which the clock of a silent node is unknown again."""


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

    def to_send(self, peer: str, link: str, now: float) -> int:
        """Seconds since 1970 for the next heartbeat; 0 if it carries none."""
        if now < self._sent.get((peer, link), -EVERY) + EVERY:
            return 0
        self._sent[peer, link] = now
        return max(1, int(self._wall()))

    def heard(self, peer: str, wall_s: int, now: float) -> None:
        if wall_s:
            self._heard[peer] = (now, wall_s)

    def warnings(self, now: float) -> Iterator[str]:
        for peer, (at, wall_s) in self._heard.items():
            ahead = wall_s + (now - at) - self._wall()
            if abs(ahead) > TOLERATED and now - at < FORGOTTEN:
                yield (
                    f"the clock of {peer} is {about(abs(ahead))} {'ahead of' if ahead > 0 else 'behind'} the clock of"
                    f" {self._node}. Times in logs and in the fence history will mislead you, and certificates may be"
                    " refused. Compare `date -u` on both nodes, and turn NTP on"
                )
