"""The drills as a part of hamgrd: it runs them, and answers GetDrills and RunDrills."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence

from hamgr.config.model import Config
from hamgr.config.proofs import FENCE, HANDOVER, HARMLESS, PROOFS
from hamgr.core.requests.validation import SHOWN, listed
from hamgr.drill.calendar import Calendar
from hamgr.drill.everywhere import PATIENCE, Everywhere
from hamgr.drill.exchange import Exchange, Unanswered
from hamgr.drill.fences import FenceProof
from hamgr.drill.handovers import Handovers
from hamgr.machine.text import spelled
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

MOST_GROUPS = 50
"""That one request names."""


class Drills:
    """Runs from `start` to `close`. coordinator: who it is now."""

    def __init__(
        self,
        config: Config,
        coordinator: Callable[[], str],
        exchange: Exchange,
        everywhere: Everywhere,
        fences: FenceProof,
        calendar: Calendar,
        handovers: Handovers,
    ) -> None:
        self._groups = [group.name for group in config.groups]
        self._coordinator = coordinator
        self._exchange, self._everywhere = exchange, everywhere
        self._fences, self._calendar, self._handovers = fences, calendar, handovers
        self._tasks: list[asyncio.Task[None]] = []
        exchange.serve("results", self._results)
        exchange.serve("run", self._begin)
        exchange.serve("hand over", self._hand_over)

    def start(self) -> None:
        self._exchange.start()
        self._tasks = [asyncio.create_task(part.run()) for part in (self._fences, self._calendar, self._handovers)]
        for task in self._tasks:
            task.add_done_callback(_ended)

    async def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._exchange.close()

    async def report(self) -> pb.DrillReport:
        return await self._everywhere.report()

    async def run(self, request: pb.RunDrillsRequest) -> pb.Answer:
        """Answers when the proofs have begun. A hand-over runs the harmless proofs by itself."""
        groups = [spelled(name, self._groups) for name in request.groups[: MOST_GROUPS + 1]]
        if why := self._wrong(request.proofs, groups):
            return pb.Answer(done=False, text=why)
        if HANDOVER in request.proofs:
            try:
                why = await self._ask_coordinator(groups)
            except Unanswered as error:
                why = str(error)
            return pb.Answer(done=not why, text=why or "the hand-over has begun")
        problems = await self._everywhere.begin(set(request.proofs) or HARMLESS)
        return pb.Answer(done=True, text="; ".join(["the proofs have begun", *problems.values()]))

    def _wrong(self, proofs: Sequence[str], groups: Sequence[str]) -> str:
        if len(groups) > MOST_GROUPS:
            return f"found more than {MOST_GROUPS} groups: name fewer, or none for all"
        for what, names, known in (("proof", proofs, PROOFS), ("group", groups, self._groups)):
            if unknown := [name for name in names if name not in known]:
                return f"there is no {what} {unknown[0][:SHOWN]!r}; there are {listed(known)}"
        return ""

    async def _ask_coordinator(self, groups: Sequence[str]) -> str:
        if not (coordinator := self._coordinator()):
            return "a hand-over needs a cluster that is well, but there is no quorum"
        return (await self._exchange.call(coordinator, "hand over", groups, patience=PATIENCE)).decode()

    async def _results(self, _peer: str, _words: Sequence[str]) -> bytes:
        await self._calendar.loaded.wait()
        rows = (*self._fences.rows(), *self._calendar.rows(), *self._handovers.rows())
        return pb.DrillReport(results=rows).SerializeToString()

    async def _begin(self, _peer: str, proofs: Sequence[str]) -> bytes:
        if FENCE in proofs:
            self._fences.ask()
        for proof in proofs:
            self._calendar.ask(proof)
        return b""

    async def _hand_over(self, _peer: str, groups: Sequence[str]) -> bytes:
        return (self._wrong((), groups) or self._handovers.ask(groups)).encode()


def _ended(task: asyncio.Task[None]) -> None:
    if not task.cancelled() and (error := task.exception()) is not None:
        log.error("this is a fault of hamgr; please report it: this node runs no more drills", exc_info=error)
