"""Puts work that holds the loop for milliseconds, such as the status of a large cluster, between two heartbeats."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import TypeVar

_T = TypeVar("_T")

MARGIN = 2.0
"""The work may take this many times as long as it took the last time."""


class Gaps:
    """free_for: the seconds until the node's timer is due."""

    def __init__(self, free_for: Callable[[], float], clock: Callable[[], float] = time.monotonic) -> None:
        self._free_for, self._clock = free_for, clock
        self._took = 0.0
        self._one_at_a_time = asyncio.Lock()

    async def run(self, work: Callable[[], _T]) -> _T:
        """Waits for the timer once at most: no gap is longer than the one that begins then."""
        async with self._one_at_a_time:
            if (free := self._free_for()) < self._took * MARGIN:
                await asyncio.sleep(max(0.0, free))
                await asyncio.sleep(0)  # the node's timer may be behind ours in the same turn of the loop
            began = self._clock()
            try:
                return work()
            finally:
                self._took = self._clock() - began
