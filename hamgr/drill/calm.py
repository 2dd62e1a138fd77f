"""Whether all is well, so that a drill may begin; and if not, why."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress

from hamgr.core.node import Node
from hamgr.core.status import Status
from hamgr.drill.exchange import Exchange, Unanswered
from hamgr.drill.ledger import SharedLedger
from hamgr.machine.words import in_state

PATIENCE = 10.0
"""Seconds for the coordinator's answer."""

_OVER = ("confirmed", "acknowledged")
"""Outcomes of a fencing."""


class Calm:
    """Each method says what is in the way, or "" for nothing."""

    def __init__(self, node: Node, overview: Callable[[], Status], ledger: SharedLedger, exchange: Exchange) -> None:
        self._node = node
        self._overview = overview
        self._exchange = exchange
        self._ledger = ledger
        exchange.serve("calm", self._told)

    def known_here(self) -> str:
        """Only the coordinator knows of fencings and moves."""
        status = self._overview()
        if not status.quorate or not status.coordinator or status.override:
            return "there is no quorum"
        for node in status.nodes:
            if node.state not in ("self", "online"):
                return in_state(node.name, node.state)
        if status.pushing:
            return "a configuration is being pushed"
        if status.maintenance or status.maintenances:
            return f"{next(iter(status.maintenances), 'the cluster')} is in maintenance"
        for fence in status.fences:
            if fence.outcome not in _OVER:
                return f"{fence.node} is being fenced"
        coordinator = self._node.coordinator
        return coordinator.rebalancing.hindrance() if coordinator is not None else ""

    async def hindrance(self) -> str:
        """With what the coordinator knows. One of an older version does not say it."""
        if why := self.known_here():
            return why
        with suppress(Unanswered):
            return (await self._exchange.call(self._node.election.following, "calm", patience=PATIENCE)).decode()
        return ""

    async def _told(self, _peer: str, _words: Sequence[str]) -> bytes:
        journey = self._ledger.now.journey
        return (f"a drill is handing {journey.group} over" if journey else self.known_here()).encode()
