"""Takes one group to its reserve and back, by the requests that an operator would make.

It runs on the coordinator. The takeover rule guards each start, as always.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection

from hamgr.admin.audit.entries import DENIED, REFUSED
from hamgr.admin.audit.recorder import Recorder
from hamgr.admin.roles import Caller
from hamgr.admin.running_node import RunningNode
from hamgr.config.model import Config, Role
from hamgr.core.cluster import GroupState
from hamgr.core.events import Verb
from hamgr.core.node import Node
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.forecast import kept_from
from hamgr.drill.ledger import Journey
from hamgr.drill.results import Fault, Outcome, skipped
from hamgr.v1 import admin_pb2 as pb

WHO = "hamgr drill"
"""In the audit, in place of an operator."""

LOOK = 0.05
"""Seconds between two looks at a group that is on its way."""

SLOW_LOOK = 0.5
"""The same, for a look that asks about all groups."""

MARGIN = 30.0
"""Seconds beside the time-outs of the groups."""

CATCHING_UP = 60.0
"""Seconds for the home to become ready again: its copy of the data has just changed its role."""

RECENT = 3600.0
"""Seconds after its planned end for which an interrupted hand-over still moves its group home."""

MOST_AUDITED = 200
"""Entries of the audit in which an operator's request is looked for."""


class Deposed(Exception):
    """This node is no longer the coordinator that began. The next one finishes the journey."""


async def newest_audited(audit: Recorder) -> int:
    return max((entry.id for entry in (await audit.search(pb.AuditRequest(last=1))).entries), default=0)


class Trip:
    """Its methods raise Deposed. along: the groups that move, with that of the journey."""

    def __init__(
        self, config: Config, node: Node, host: RunningNode, audit: Recorder, journey: Journey, along: Collection[str]
    ) -> None:
        self._node, self._host, self._audit, self._journey, self._along = node, host, audit, journey, along
        self._reign = node.coordinator
        self._again = f"`hamgr drill run handover --group {journey.group}`"
        self._stay = config.drill.stay
        specs = map(config.spec.group, along)
        self._patience = MARGIN + sum((one.start_timeout + one.stop_timeout) * (one.restarts + 1) for one in specs)

    async def there_and_back(self) -> Outcome:
        group, home, reserve = self._journey.group, self._journey.home, self._journey.reserve
        failures = self._failures(reserve)
        why, there = await self._move(reserve)
        if not why:
            await self._until(lambda: self._all_run_on(reserve) or self._is_over(reserve, failures), self._patience)
            await self._until(lambda: not self._all_run_on(reserve) or self._is_over(reserve, failures), self._stay)
            why = self._failed(reserve, failures)
        await self._until(self._way_home_is_clear, CATCHING_UP, SLOW_LOOK)
        if left := await self._left_to_an_operator():
            return left
        if change := self._changed_plans():
            await self._release()
            return skipped(group, f"{change} meanwhile; {self._where()}")
        failures = self._failures(home)
        why_not_home, back = await self._move(home)
        if not why_not_home:
            await self._until(lambda: self._all_run_on(home) or self._is_over(home, failures), self._patience)
            why_not_home = self._failed(home, failures)
        if left := await self._left_to_an_operator():
            return left
        await self._release()
        faults = [self._fault(node, text) for node, text in ((reserve, why), (home, why_not_home)) if text]
        outage = f"the outage was {there:.2f} s there and {back:.2f} s back"
        return Outcome(group, f"{group} went from {home} to {reserve} and back; {outage}", tuple(faults))

    async def finish(self) -> Outcome:
        """End a journey that another coordinator, or an earlier life of this one, has left open."""
        journey = self._journey
        await self._until(lambda: not self._coordinator().rebalancing.hindrance(), self._patience, SLOW_LOOK)
        await self._until(self._way_home_is_clear, CATCHING_UP, SLOW_LOOK)
        if left := await self._left_to_an_operator():
            return left
        recent = abs(time.time() - journey.began) < self._stay + self._patience + RECENT
        ours = self._coordinator().draft.pinned(journey.group) in ("", journey.home, journey.reserve)
        if recent and ours and journey.home in self._coordinator().members and not self._all_run_on(journey.home):
            await self._move(journey.home)
        await self._release()
        text = f"the hand-over to {journey.reserve} was interrupted, because the coordinator changed; {self._where()}"
        cure = f"`hamgr why {journey.group}` tells what happened. Then run {self._again}"
        return Outcome(journey.group, "", (Fault("the interruption", text, cure),))

    async def _move(self, node: str) -> tuple[str, float]:
        """Why the group did not come there, and the seconds from the request until it ran."""
        group, seconds = self._journey.group, 0.0

        def arrived() -> bool:
            return self._runs(group, node)

        async def carry_out() -> pb.Answer:
            nonlocal seconds
            began, was_there = time.monotonic(), arrived()
            done, text = await self._host.ask(Verb.TAKEOVER, node, group, WHO)
            try:
                if not done:  # also the answer for a start that takes minutes
                    await self._until(lambda: arrived() or not self._is_held_on(node), self._patience)
                    done = arrived()
            except Deposed:
                return pb.Answer(done=False, text="the coordinator was lost")
            seconds = time.monotonic() - began
            outage = "" if was_there else f" after {seconds:.2f} s"
            return pb.Answer(done=done, text=f"{group} runs on {node}{outage}" if done else text)

        answer = await self._request("Takeover", pb.TakeoverRequest(group=group, node=node), carry_out)
        return "" if answer.done else answer.text, seconds

    async def _release(self) -> None:
        """Take the drill's hold away, and wait until the next coordinator would know that."""
        journey, draft = self._journey, self._coordinator().draft

        async def carry_out() -> pb.Answer:
            done, text = await self._host.ask(Verb.RELEASE, "", journey.group, WHO)
            return pb.Answer(done=done, text=text)

        if draft.pinned(journey.group) in (journey.home, journey.reserve):
            await self._request("Release", pb.ReleaseRequest(group=journey.group), carry_out)
        await self._until(lambda: draft.settled >= draft.published.stamp, MARGIN)

    async def _request(self, method: str, request: object, carry_out: Callable[[], Awaitable[pb.Answer]]) -> pb.Answer:
        self._coordinator()
        answer = await self._audit.change(Caller(WHO, Role.OPERATOR), method, request, carry_out)
        self._coordinator()
        return answer

    async def _left_to_an_operator(self) -> Outcome | None:
        """If one has moved or released the group since the journey began. Only the audit says whose a hold is."""
        group = self._journey.group
        meant = (["takeover", group], ["takeover", "all"], ["release", group])
        for entry in reversed((await self._audit.search(pb.AuditRequest(last=MOST_AUDITED))).entries):
            counts = entry.id > self._journey.audited and entry.who != WHO and entry.result not in (DENIED, REFUSED)
            if counts and entry.what.split()[:2] in meant:
                if entry.what.startswith("release"):
                    await self._release()
                return skipped(group, f"{entry.who} ran `hamgr {entry.what}` meanwhile, so the drill left it alone")
        return None

    async def _until(self, holds: Callable[[], bool], seconds: float, look: float = LOOK) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self._coordinator()
            if holds():
                return
            await asyncio.sleep(look)

    def _coordinator(self) -> Coordinator:
        if self._reign is None or self._node.coordinator is not self._reign or self._node.condition.leaving:
            raise Deposed
        return self._reign

    def _runs(self, group: str, node: str) -> bool:
        member = self._coordinator().members.get(node)
        return member is not None and member.state(group) is GroupState.STARTED

    def _all_run_on(self, node: str) -> bool:
        return all(self._runs(group, node) for group in self._along)

    def _in_maintenance(self) -> bool:
        state = self._coordinator().draft.state
        return state.maintenance or self._journey.group in state.left_alone()

    def _changed_plans(self) -> str:
        """What an operator has done that goes before the drill."""
        if self._in_maintenance():
            return "a maintenance began"
        for node in (self._journey.home, self._journey.reserve):
            member = self._coordinator().members.get(node)
            if self._coordinator().draft.state.part_of(node) is not None:
                return f"a maintenance of {node} began"
            if member is not None and member.report is not None and member.report.standby:
                return f"{node} went on standby"
        return ""

    def _way_home_is_clear(self) -> bool:
        """Or waiting would not clear it."""
        journey, coordinator = self._journey, self._coordinator()
        if journey.home not in coordinator.members or self._changed_plans():
            return True
        return not coordinator.view.silent() and not kept_from(coordinator, journey.home, [journey.group])

    def _is_held_on(self, node: str) -> bool:
        """The coordinator drops a hold when its node is lost, or when the group has failed there."""
        return self._coordinator().draft.pinned(self._journey.group) == node and not self._in_maintenance()

    def _failures(self, node: str) -> set[tuple[float, str]]:
        member = self._coordinator().members.get(node)
        reports = [member.groups[name] for name in self._along if name in member.groups] if member else []
        return {(one.failed_at, f"{one.group} failed on {node}: {one.failure}") for one in reports if one.failure}

    def _is_over(self, node: str, failures: set[tuple[float, str]]) -> bool:
        return not self._is_held_on(node) or bool(self._failures(node) - failures)

    def _failed(self, node: str, failures: set[tuple[float, str]]) -> str:
        """Also a failure that a restart on the spot has mended."""
        if new := self._failures(node) - failures:
            return min(new)[1]
        return next((f"{name} did not stay on {node}" for name in self._along if not self._runs(name, node)), "")

    def _where(self) -> str:
        group = self._journey.group
        return f"{group} runs on {self._coordinator().view.owner(group) or 'no node'} now"

    def _fault(self, node: str, why: str) -> Fault:
        group = self._journey.group
        cure = f"Mend the service on {node}. Then run `hamgr cleanup {group} --node {node}` and {self._again}"
        return Fault(f"the start on {node}", f"{self._where()}, but {why}", cure)
