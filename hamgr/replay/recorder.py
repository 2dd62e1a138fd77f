"""The part of hamgrd that records its node. A step only leaves a note; the rest happens between two heartbeats.

Whatever goes wrong here ends the recording, with one line in the log, and nothing else.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, TypeVar

from hamgr.core.effects import Effect
from hamgr.core.events import Event
from hamgr.core.node import Node
from hamgr.machine.loading import load_beside
from hamgr.replay.witness import ROUTINE, Witness

if TYPE_CHECKING:
    from hamgr.replay.keeper import Keeper
    from hamgr.replay.tape import Piece, Tape

log = logging.getLogger("hamgr")

_T = TypeVar("_T")

IDLE_WRITE = 2.0
"""Seconds between two writes while nothing is decided."""

SOON = 0.1
"""Seconds from a decision to its write: the node first does what it has decided."""

BATCH, MOST_STEPS = 200, 20_000
"""Steps in memory: so many are written soon, and with so many the recording has failed to keep up."""

PIECES = 16
"""So many go to the thread at once: each turn costs a write, and packs worse."""

SEGMENT_PER_MB, SHORTEST_SEGMENT, LONGEST_SEGMENT = 256 << 10, 2 << 20, 8 << 20
"""Bytes, unpacked. They pack to less than a tenth, so the room holds about fifty segments."""

PATIENCE = 1.0
"""Seconds that a daemon which ends waits for the disk."""


class Gaps(Protocol):
    """Does work between two heartbeats (`hamgr.admin.gaps`)."""

    def run(self, work: Callable[[], _T]) -> Awaitable[_T]: ...


class Recorder:
    """newborn: builds the node once more, as it was before its first step; so the first heartbeat waits for no
    checkpoint. megabytes: on the disk; 0 records nothing. gaps: makes one for each kind of work."""

    def __init__(
        self, node: Node, newborn: Callable[[], Node], state_dir: Path, megabytes: int, gaps: Callable[[], Gaps]
    ) -> None:
        self._witness = Witness(node)
        self._newborn, self._state_dir, self._megabytes = newborn, state_dir, megabytes
        self._for_pieces, self._for_checkpoints = gaps(), gaps()
        self._records = megabytes > 0
        self._wanted = asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        self._open: tuple[Tape, Keeper] | None = None
        self._pieces: list[Piece] = []

    def step(self, now: float, event: Event) -> list[Effect]:
        """As `Node.step`."""
        if not self._records:
            return self._witness.node.step(now, event)
        try:
            effects = self._witness.step(now, event)
        except Exception:
            self._wanted.set()  # the others will fence this machine
            raise
        waiting = len(self._witness.steps)
        if waiting > MOST_STEPS:
            self._give_up(f"{MOST_STEPS} steps wait to be written")
        elif waiting >= BATCH or not ROUTINE.issuperset(map(type, effects)):
            self._wanted.set()
        return effects

    def start(self) -> None:
        if self._records:
            self._task = asyncio.create_task(self._run())

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        try:
            if self._records and (self._open or self._witness.steps):
                self._write_the_rest()
        except Exception as error:
            self._give_up(repr(error))
        self._records = False

    def _write_the_rest(self) -> None:
        tape, keeper = self._open or self._begin()
        while tape.has_more:
            self._encode(tape)
        keeper.keep(self._pieces)
        keeper.end(PATIENCE)
        if keeper.problem:
            self._give_up(keeper.problem)

    async def _run(self) -> None:
        try:
            await self._wanted.wait()  # the first step announces the start
            await asyncio.sleep(SOON)
            await load_beside("hamgr.replay.keeper")
            tape, keeper = await self._for_checkpoints.run(self._begin)
            while not keeper.problem:
                await self._write(tape, keeper)
                with suppress(TimeoutError):
                    async with asyncio.timeout(IDLE_WRITE):
                        await self._wanted.wait()
                    await asyncio.sleep(SOON)
            self._give_up(keeper.problem)
        except Exception as error:
            self._give_up(repr(error))

    def _begin(self) -> tuple[Tape, Keeper]:
        from hamgr.replay.keeper import Keeper
        from hamgr.replay.tape import Tape

        length = min(max(SHORTEST_SEGMENT, self._megabytes * SEGMENT_PER_MB), LONGEST_SEGMENT)
        self._open = Tape(self._witness, self._newborn(), length), Keeper(self._state_dir, self._megabytes << 20)
        return self._open

    async def _write(self, tape: Tape, keeper: Keeper) -> None:
        self._wanted.clear()
        while tape.has_more:
            await self._for_pieces.run(lambda: self._encode(tape))
            if not tape.has_more or len(self._pieces) >= PIECES:
                keeper.keep(self._pieces)
                self._pieces = []
            if tape.is_full:
                await self._for_checkpoints.run(tape.cut)
            await asyncio.sleep(0)

    def _encode(self, tape: Tape) -> None:
        self._pieces.append(tape.piece(time.time() - time.monotonic()))

    def _give_up(self, problem: str) -> None:
        log.warning("%s; this node records nothing for `hamgr replay` until hamgrd restarts", problem)
        self._records = False
        self._witness.steps.clear()
        if self._open is not None:
            self._open[1].end(0.0)
        self._open, self._pieces = None, []
        if self._task is not None:
            self._task.cancel()
