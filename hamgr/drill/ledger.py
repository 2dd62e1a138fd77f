"""What all nodes keep of the hand-overs, so that any coordinator can finish one, and none repeats one."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from hamgr.drill.exchange import Exchange, Unanswered
from hamgr.drill.results import Entry, entry_from_json
from hamgr.drill.shelf import DAMAGED, Shelf, decoded, encoded

PATIENCE = 60.0
"""Seconds for another node to fetch the ledger and store it."""


@dataclass(frozen=True, slots=True)
class Journey:
    """A hand-over that has begun. began: seconds since 1970. audited: the id of the newest entry of the audit then."""

    group: str
    home: str
    reserve: str
    began: float
    audited: int


@dataclass(frozen=True, slots=True)
class Ledger:
    """serial: grows with each change. windows: group -> the last windows in which it has had its turn."""

    serial: int = 0
    journey: Journey | None = None
    windows: Mapping[str, Sequence[str]] = field(default_factory=dict)
    entries: Mapping[str, Entry] = field(default_factory=dict)


class SharedLedger:
    """The coordinator writes; each node takes a ledger that is newer than its own from whoever has one."""

    def __init__(self, shelf: Shelf, exchange: Exchange) -> None:
        self._shelf = shelf
        self._exchange = exchange
        self._loaded = asyncio.Event()
        self.now = Ledger()
        exchange.serve("ledger", self._told)
        exchange.serve("take ledger", self._take)

    async def load(self) -> None:
        self.now = await self._shelf.load(_from_json) or Ledger()
        self._loaded.set()

    async def write(self, ledger: Ledger) -> str:
        """Why it is not on the disk of each node that is heard; "" if it is."""
        self.now = replace(ledger, serial=self.now.serial + 1)
        problem = await self._shelf.save({"ledger": self.now})
        return await self.offer() or problem

    async def offer(self) -> str:
        """As `write`, for the other nodes alone."""
        _, problems = await self._exchange.call_all(list(self._exchange.heard()), "take ledger", patience=PATIENCE)
        return next(iter(problems.values()), "")

    async def catch_up(self) -> None:
        for peer in self._exchange.heard():
            with suppress(Unanswered):
                await self._take(peer, ())

    async def _told(self, _peer: str, _words: Sequence[str]) -> bytes:
        await self._loaded.wait()
        return await asyncio.to_thread(encoded, {"ledger": self.now})

    async def _take(self, peer: str, _words: Sequence[str]) -> bytes:
        await self._loaded.wait()
        try:
            theirs = _from_json(decoded(await self._exchange.call(peer, "ledger", patience=PATIENCE)))
        except DAMAGED:
            raise Unanswered(f"the answer of {peer} makes no sense") from None
        # Two ledgers have one number if a coordinator died before it had passed its own on. The open journey counts.
        if (theirs.serial, theirs.journey is not None) > (self.now.serial, self.now.journey is not None):
            self.now = theirs
            if problem := await self._shelf.save({"ledger": theirs}):
                raise Unanswered(problem)
        return b""


def _from_json(values: Mapping[str, Any]) -> Ledger:
    found = values["ledger"]
    trip = found["journey"]
    return Ledger(
        int(found["serial"]),
        Journey(str(trip["group"]), str(trip["home"]), str(trip["reserve"]), float(trip["began"]), int(trip["audited"]))
        if trip
        else None,
        {group: [str(day) for day in days] for group, days in found["windows"].items()},
        {group: entry_from_json(entry) for group, entry in found["entries"].items()},
    )
