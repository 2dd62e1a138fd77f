"""What a part of the daemon is, and the order in which parts start and close."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterable
from enum import Enum, auto
from typing import NamedTuple

log = logging.getLogger("hamgr")

Step = Callable[[], Awaitable[None] | None]


class Stage(Enum):
    """The daemon closes stage by stage, from the top. Within a stage, the part that is listed last closes first."""

    NODE = auto()
    """The node and what it runs. It closes first, because it gives work to all other parts."""
    CHORES = auto()
    """Work beside the node's decisions."""
    STANDING = auto()
    """What makes this node count in the cluster: its health, its certificate, the arbiter's vote."""
    FENCING = auto()
    OPERATORS = auto()
    """They still hear what the stages above say as they close."""
    BASE = auto()
    """The links and the disk, which all other parts use."""


class Part(NamedTuple):
    """`close` is called also when `start` failed or was never reached."""

    start: Step | None = None
    close: Step | None = None
    stage: Stage = Stage.NODE


class Parts:
    """The parts that a daemon has so far."""

    def __init__(self) -> None:
        self._parts: list[Part] = []

    async def start(self, listed: Iterable[Part | None]) -> None:
        """Start these, one after the other. None stands for a part that is not configured."""
        parts = [part for part in listed if part is not None]
        self._parts += parts
        for part in parts:
            await _take(part.start)

    async def close(self) -> None:
        """A part that fails here holds up neither the others nor the restart after a push."""
        for stage in Stage:
            for part in (one for one in reversed(self._parts) if one.stage is stage):
                try:
                    await _take(part.close)
                except Exception:
                    log.exception("this is a fault of hamgr; please report it: a part of hamgrd did not close")


async def _take(step: Step | None) -> None:
    if step is not None and (pending := step()) is not None:
        await pending
