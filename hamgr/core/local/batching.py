"""Of hundreds of groups that change one after the other, many are reported and decided on together.

Each report tells of all groups, and each decision looks at all of them: one more for every group that starts would make
the work grow with the square of their number. With few groups nothing waits.
"""

from __future__ import annotations

MANY = 50
"""Groups up to which nothing waits."""

PAUSE = 0.0002
"""Seconds a group between two rounds. A round takes a tenth of that."""

LEAST = 1e-6
"""Seconds by which a round makes way for what must go first."""


class Rounds:
    """One kind of work that comes again and again. After each round there is a pause, which grows with the groups."""

    def __init__(self, groups: int) -> None:
        self._pause = groups * PAUSE if groups > MANY else 0.0
        self._next = float("-inf")
        self._wanted = False

    def may_begin(self, now: float) -> bool:
        """If not, it is wanted at `due`."""
        self._wanted = now < self._next
        return not self._wanted

    def begun(self, now: float) -> None:
        self._next = now + self._pause

    def make_way(self, now: float) -> None:
        """What else this step does must not wait for a round."""
        if self._pause:
            self._next = max(self._next, now + LEAST)

    @property
    def due(self) -> float:
        """When to look at it again; never, if nothing waits."""
        return self._next if self._wanted else float("inf")
