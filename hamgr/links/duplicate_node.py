"""Notices that another machine speaks as this node, and tells the operators where it is."""

from __future__ import annotations

import time
from collections.abc import Callable

from hamgr.links.codec import RejectReason
from hamgr.links.counters import Counters

SURELY = 1.0
"""Seconds for which another life must go on speaking: what our last one said may have been under way at our start."""

OVER = 30.0
"""Seconds of silence after which it is gone."""

TOLD_AGAIN = 600.0
"""Seconds between two announcements of one that stays."""


class Doubles(Counters):
    """What the links drop is counted as by `Counters`; among it are the frames of somebody with our name and key.

    The arbiter hears both, and says so (`reported`), where links carry to each node only what is meant for it.
    """

    def __init__(self, node: str, tell: Callable[[str], None], clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(clock)
        self._node = node
        self._tell = tell
        self._now = clock
        self._since = 0.0
        self._heard_at = float("-inf")
        self._told_at = float("-inf")
        self._where = ""

    def rejected(self, link: str, reason: RejectReason, source: str) -> None:
        super().rejected(link, reason, source)
        if reason is RejectReason.OTHER_LIFE:
            now = self._now()
            if now - self._heard_at > OVER:
                self._since = now
            self._heard_at = now
            if now - self._since >= SURELY:
                self._found(f"link {link} hears it from {source}")

    def reported(self, where: str) -> None:
        """The arbiter hears somebody else who speaks as this node."""
        self._heard_at = self._now()
        self._found(f"the arbiter hears it from {where}")

    def _found(self, where: str) -> None:
        self._where = where
        if self._heard_at - self._told_at >= TOLD_AGAIN:
            self._told_at = self._heard_at
            self._tell(self._text())

    def _text(self) -> str:
        return (
            f"another machine speaks as {self._node}, too: {self._where}. One of the two machines is a copy:"
            " switch the copy off"
        )

    def warnings(self) -> tuple[str, ...]:
        """For the status."""
        return (self._text(),) if self._where and self._now() - self._heard_at < OVER else ()
