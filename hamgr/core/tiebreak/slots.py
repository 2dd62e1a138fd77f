"""Which life of a node writes into its slot on the disk: a copy of its machine would write there as well.

A life takes over a slot in which nothing moved for a deadtime: a daemon that lives writes there several times in one.
It writes its claim, pauses and looks again, since another life may have found the slot quiet at the same moment: whose
claim is still there, has it.
"""

from __future__ import annotations

import enum
from dataclasses import dataclass

PAUSES = 4
"""The pause after a first claim is a deadtime divided by this."""


class Turn(enum.Enum):
    """What a life may do in the slot of its node."""

    WRITE = "write"
    CLAIM = "claim"
    """Write its claim, and nothing else yet."""
    WAIT = "wait"
    YIELD = "yield"
    """Another life goes on writing there."""


@dataclass(slots=True)
class SlotWatch:
    """What one life sees in the slot of its node. until: when to look again, after a `WAIT`. Times in seconds,
    monotonic."""

    life: int
    until: float = float("-inf")
    _seen: tuple[int, int] | None = None
    _seen_at: float = 0.0
    _since: float = 0.0

    def turn(self, now: float, life: int, beat: int, deadtime: float) -> Turn:
        """life, beat: of the claim that was found there; zeros: there is none."""
        if life == self.life:
            self._seen = None
            return Turn.WAIT if now < self.until else Turn.WRITE
        if self._seen is None:
            self._since = now
        if self._seen != (life, beat):
            self._seen, self._seen_at = (life, beat), now
        self.until = self._seen_at + deadtime
        if life and now < self.until:
            return Turn.WAIT if now < self._since + deadtime else Turn.YIELD
        self.until = now + deadtime / PAUSES
        return Turn.CLAIM
