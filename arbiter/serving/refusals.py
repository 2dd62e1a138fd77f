"""Counts whom the arbiter turned away and why, and says it in the log at a bounded rate."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable

log = logging.getLogger("hamgr-arbiter")

LOG_INTERVAL = 10.0
"""Seconds between two log lines about the same reason; about any reason, where strangers come."""

FOR_STRANGERS = frozenset({"joining"})
"""Ports that everybody may call, so that the reasons are the sender's choice."""

MOST_REASONS = 256
"""Different reasons that are counted; what comes then is counted as "other": names in them are the sender's choice."""


class Refusals:
    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.counts: dict[str, int] = {}
        self._clock = clock
        self._said: dict[str, tuple[float, int]] = {}

    def note(self, where: str, reason: str, source: str = "") -> None:
        """where: at which port, or in which step."""
        key = f"{where}: {reason}"
        if key not in self.counts and len(self.counts) >= MOST_REASONS:
            key = f"{where}: other"
        self.counts[key] = self.counts.get(key, 0) + 1
        turn = where if where in FOR_STRANGERS else key
        now = self._clock()
        said_at, unsaid = self._said.get(turn, (float("-inf"), 0))
        if now - said_at < LOG_INTERVAL:
            self._said[turn] = (said_at, unsaid + 1)
            return
        self._said[turn] = (now, 0)
        last = f", the last from {source}" if source else ""
        log.warning("%s: refused %d time(s)%s: %s", where, unsaid + 1, last, reason)
