"""Decides, on the coordinator, which group is handed over when: on request, or once in each window."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from hamgr.config.model import Config
from hamgr.config.proofs import FAILED, HANDOVER, HARMLESS, PASSED, PENDING, RESERVE, RUNNING
from hamgr.core.node import Node
from hamgr.core.placing.capacity import bundles
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.forecast import kept_from, moved_with
from hamgr.drill.calendar import Tell
from hamgr.drill.calm import Calm
from hamgr.drill.everywhere import Everywhere
from hamgr.drill.ledger import Journey, Ledger, SharedLedger
from hamgr.drill.results import Outcome, judged, skipped
from hamgr.drill.trip import Deposed, Trip
from hamgr.drill.window import next_opening, open_since
from hamgr.machine.waiting import wait_at_most
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

LOOK = 2.0
"""Seconds between two looks at the clock and at who is coordinator."""

SETTLING = 60.0
"""Seconds for which a hand-over waits until all is well again after the one before."""

AFTER_A_FAULT = 60.0
"""Seconds."""

WINDOWS_KEPT = 8
"""Of each group: a clock that is set back brings a window again."""


@dataclass(frozen=True, slots=True)
class Means:
    """What a hand-over works with. trip: takes the journey and all groups that move. audited: the id of the audit's
    newest entry. clocks: says that the nodes' clocks differ, or ""."""

    calm: Calm
    everywhere: Everywhere
    ledger: SharedLedger
    trip: Callable[[Journey, Collection[str]], Trip]
    audited: Callable[[], Awaitable[int]]
    clocks: Callable[[], str]
    peers: Callable[[], Mapping[str, int]]
    tell: Tell


class Handovers:
    def __init__(self, config: Config, node: Node, means: Means) -> None:
        self._config, self._node, self._means, self._ledger = config, node, means, means.ledger
        self._planned = [name for name, group in config.drill.groups.items() if group.handover]
        self._not_before = time.monotonic() + config.drill.start_delay
        self._asked: list[str] = []
        self._woken = asyncio.Event()
        self._busy = ""
        """What the hand-overs are doing, in words."""
        self._put_off = ""

    def ask(self, groups: Sequence[str]) -> str:
        """Why they are not handed over; "" if they will be. No groups: all that can move."""
        spec = self._config.spec
        unfit = {group.name: why for group in spec.groups if (why := self._immovable(group.name))}
        wanted = list(dict.fromkeys(groups)) or [group.name for group in spec.groups if group.name not in unfit]
        if self._node.coordinator is None:
            return f"{self._node.name} is no longer the coordinator: try again"
        if self._asked or self._busy or self._ledger.now.journey is not None:
            return "a hand-over is under way: `hamgr drill` shows it"
        if why := next((unfit[name] for name in wanted if name in unfit), "" if wanted else "no group has a reserve"):
            return why
        if why := self._means.calm.known_here():
            return f"a hand-over needs a cluster that is well, but {why}"
        self._asked = wanted
        self._woken.set()
        return ""

    def rows(self) -> Iterator[pb.DrillResult]:
        ledger, window, now = self._ledger.now, self._config.drill.window, datetime.now()
        for name in (group.name for group in self._config.groups):
            planned = window is not None and name in self._planned
            due = next_opening(window, now, ledger.windows.get(name, ())) if window and planned else 0.0
            put_off = self._put_off if 0 < due <= now.timestamp() else ""
            if name in ledger.entries:
                yield from ledger.entries[name].rows(HANDOVER, due)
            if planned and (put_off or name not in ledger.entries):
                text = f"put off: {put_off}" if put_off else "not run yet"
                yield pb.DrillResult(proof=HANDOVER, subject=name, result=PENDING, text=text, due=due)
        if (journey := ledger.journey) is not None:
            text = f"{journey.group} goes from {journey.home} to {journey.reserve} and back"
            yield pb.DrillResult(proof=HANDOVER, node=self._node.name, subject=journey.group, result=RUNNING, text=text)
        elif self._asked or self._busy:
            yield pb.DrillResult(proof=HANDOVER, node=self._node.name, result=RUNNING, text=self._busy)

    async def run(self) -> None:
        """Until it is cancelled."""
        await self._ledger.load()
        offered: Mapping[str, int] = {}
        while True:
            await wait_at_most(self._woken, LOOK)
            self._woken.clear()
            if self._ledger.now.serial and (peers := self._means.peers()) != offered:
                offered = peers
                await self._ledger.catch_up()
                await self._ledger.offer()
            try:
                await self._turn()
            except Deposed:
                log.info("the next coordinator finishes the drill's hand-over")
            except Exception:
                log.exception("this is a fault of hamgr; please report it: a drill's hand-over ended too early")
                self._asked = []
                await asyncio.sleep(AFTER_A_FAULT)
            finally:
                self._busy = ""

    async def _turn(self) -> None:
        """Raises Deposed."""
        asked, self._asked = self._asked, []
        if self._node.coordinator is None or not self._node.support.authoritative():
            return
        if not (asked or self._ledger.now.journey or self._due()):
            return
        self._busy = "the harmless proofs run first"
        await self._ledger.catch_up()
        if (journey := self._ledger.now.journey) is not None:
            await self._finish(journey)
        elif asked:
            await self._round(asked, "")
        elif groups := self._due():
            await self._round(groups, self._open_window())

    def _open_window(self) -> str:
        window = self._config.drill.window
        return open_since(window, datetime.now()) if window is not None else ""

    def _due(self) -> list[str]:
        """The groups that the calendar hands over now."""
        day = self._open_window()
        groups = [name for name in self._planned if day and day not in self._ledger.now.windows.get(name, ())]
        self._put_off = ""
        if groups:
            young = f"hamgrd on {self._node.name} has just started" if time.monotonic() < self._not_before else ""
            self._put_off = young or self._means.calm.known_here() or self._means.clocks()
        return [] if self._put_off else groups

    async def _finish(self, journey: Journey) -> None:
        # A request of the former coordinator may still be on its way.
        await asyncio.sleep(self._config.spec.timing.deadtime)
        if journey.group in (group.name for group in self._config.groups):
            await self._note(await self._means.trip(journey, [journey.group]).finish(), "")
        else:
            await self._ledger.write(replace(self._ledger.now, journey=None))

    async def _round(self, groups: Sequence[str], day: str) -> None:
        """day: names the window; "" on request."""
        proofs = [name for name in HARMLESS if name == RESERVE or name not in self._config.drill.skip]
        report = await self._means.everywhere.prove(proofs)
        stopped = ""
        for group in groups:
            self._busy = f"{group} is next"
            unwell = await self._settled()
            if day and (unwell or day != self._open_window()):
                return  # put off
            outcome = skipped(group, why) if (why := stopped or unwell) else await self._hand_over(group, report, day)
            await self._note(outcome, day)
            if outcome.faults:
                stopped = f"the hand-over of {group} has failed just before"

    async def _settled(self) -> str:
        end = time.monotonic() + SETTLING
        while True:
            self._coordinator()
            why = self._means.calm.known_here()
            if not why or time.monotonic() >= end:
                return why
            await asyncio.sleep(LOOK / 10)

    async def _hand_over(self, group: str, report: pb.DrillReport, day: str) -> Outcome:
        audited = await self._means.audited()
        coordinator = self._coordinator()
        home = coordinator.view.owner(group)
        along = [name for name in bundles(self._config.spec)[group].names if coordinator.view.owner(name)]
        if why := self._immovable(group) or self._staying(group):
            return skipped(group, why)
        reasons = {
            node: unproven(report, along, (home, node)) or in_the_way(coordinator, group, along, node)
            for node in candidates_of(self._config.spec, self._config.spec.group(group))
            if node != home
        }
        reserve = next((node for node, why in reasons.items() if not why), "")
        if not reserve:
            return skipped(group, next(iter(reasons.values())))
        journey = Journey(group, home, reserve, time.time(), audited)
        if problem := await self._ledger.write(replace(self._with_turn(group, day), journey=journey)):
            return skipped(group, f"every node must note a hand-over first, but {problem}")
        if why := self._means.calm.known_here() or self._staying(group):
            return skipped(group, why)
        return await self._means.trip(journey, along).there_and_back()

    def _immovable(self, name: str) -> str:
        group = self._config.spec.group(name)
        if not group.enabled:
            return f"{name} runs nowhere: enabled = false in the configuration"
        if group.together_with:
            return f"{name} moves with {group.together_with[0]}: name that group"
        return f"{name} has only one node" if len(group.nodes) == 1 else ""

    def _staying(self, group: str) -> str:
        if held := self._coordinator().draft.pinned(group):
            return f"an operator holds {group} on {held} (hamgr release {group})"
        return "" if self._coordinator().view.owner(group) else f"{group} does not run"

    def _with_turn(self, group: str, day: str) -> Ledger:
        """The ledger, in which the group has had its turn in this window."""
        ledger = self._ledger.now
        days = ledger.windows.get(group, ())
        if not day or day in days:
            return ledger
        return replace(ledger, windows={**ledger.windows, group: [*days, day][-WINDOWS_KEPT:]})

    async def _note(self, outcome: Outcome, day: str) -> None:
        group, ledger = outcome.subject, self._with_turn(outcome.subject, day)
        entry, events = judged(HANDOVER, self._node.name, ledger.entries.get(group), outcome, time.time(), at_once=True)
        for kind, text in events:
            self._means.tell(HANDOVER, group, kind, text)
        await self._ledger.write(replace(ledger, journey=None, entries={**ledger.entries, group: entry}))

    def _coordinator(self) -> Coordinator:
        if self._node.coordinator is None:
            raise Deposed
        return self._node.coordinator


def unproven(report: pb.DrillReport, groups: Collection[str], nodes: Collection[str]) -> str:
    """Why the harmless proofs do not clear a move of these groups between these nodes; "" if they do."""
    if report.problems:
        return report.problems[min(report.problems)]
    for row in report.results:
        concerns = row.proof != RESERVE or row.subject in groups
        if concerns and (row.result == FAILED or (row.result != PASSED and row.node in nodes)):
            return f"the proof {row.proof} has not passed on {row.node}: {row.text}"
    return ""


def in_the_way(coordinator: Coordinator, group: str, along: Collection[str], node: str) -> str:
    """A drill drives no other group from its node, leaves none of its own behind, and has a way back."""
    stopping = set(along)
    for one in coordinator.spec.in_placing_order():
        if one.name in stopping or stopping.intersection((*one.after, *one.together_with)):
            stopping.add(one.name)
            owner = coordinator.view.owner(one.name)
            if owner and (unready := coordinator.members[owner].groups[one.name].unready):
                return f"{one.name} could not start on {owner} again: {unready}"
    if why := kept_from(coordinator, node, [group]).get(group):
        return why
    for name, target in moved_with(coordinator, node, group).items():
        if name not in along or target != node:
            return f"if {group} went to {node}, {name} would have to {f'move to {target}' if target else 'stop'}"
    return ""
