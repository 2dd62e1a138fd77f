"""Starts the harmless proofs on all nodes, and gathers the results of all nodes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence

from google.protobuf.message import DecodeError

from hamgr.config.proofs import HANDOVER, RUNNING
from hamgr.drill.exchange import Exchange
from hamgr.v1 import admin_pb2 as pb

PATIENCE = 20.0
"""Seconds for a node's answer."""

LOOK = 0.5
"""Seconds between two looks at proofs that run."""


class Everywhere:
    """coordinator: who it is now."""

    def __init__(self, names: Sequence[str], node: str, coordinator: Callable[[], str], exchange: Exchange) -> None:
        self._names = names
        self._node = node
        self._coordinator = coordinator
        self._exchange = exchange

    async def begin(self, proofs: Collection[str]) -> dict[str, str]:
        """Why they have not begun, by node."""
        return (await self._exchange.call_all(self._names, "run", list(proofs), patience=PATIENCE))[1]

    async def report(self) -> pb.DrillReport:
        answers, problems = await self._exchange.call_all(self._names, "results", patience=PATIENCE)
        # Every node has the results of the hand-overs, but only the coordinator knows what is to come.
        teller = self._coordinator() if self._coordinator() in answers else self._node
        report = pb.DrillReport(problems=problems)
        for node in (name for name in self._names if name in answers):
            try:
                rows = pb.DrillReport.FromString(answers[node]).results
            except DecodeError:
                report.problems[node] = f"the answer of {node} makes no sense"
            else:
                report.results.extend(row for row in rows if row.proof != HANDOVER or node == teller)
            await asyncio.sleep(0)
        return report

    async def prove(self, proofs: Collection[str]) -> pb.DrillReport:
        """Run them now, and wait for their results."""
        if problems := await self.begin(proofs):
            return pb.DrillReport(problems=problems)
        while True:
            await asyncio.sleep(LOOK)
            report = await self.report()
            rows = [row for row in report.results if row.proof in proofs]
            if report.problems or all(row.result != RUNNING for row in rows):
                return pb.DrillReport(results=rows, problems=report.problems)
