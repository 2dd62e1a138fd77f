"""One trial in the sandbox: a new cluster, a fault, the watch until all is at rest, the repair, and a whole cluster."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import TypeVar

from hamgr.client import AsyncClient, ClientError
from hamgr.client.words import first_line, waits
from hamgr.core.cluster import GroupState
from hamgr.core.status import Status
from hamgr.faults.damage import Damage
from hamgr.faults.outcome import GroupOutcome, Outcome
from hamgr.lab.namespaces import LabError
from hamgr.rehearsal import places
from hamgr.rehearsal.orders import Order, Trial
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.rest import Patience, is_at_work, misses_a_node, recovery_time, what_is_missing
from hamgr.rehearsal.stage import Stage
from hamgr.rehearsal.stand_ins import StandIn
from hamgr.rehearsal.witness import Witness

T = TypeVar("T")

LOOK_PER_NODE = 0.05
"""Seconds between two looks at the cluster. A look asks all nodes, and must not make them late."""
STATUS_TIMEOUT = 2.0
OPERATOR = 1.0
"""Seconds between two rounds of the operator who repairs."""
TRIES_AT_BOOT = 5
"""A busy machine may fail the start of a stand-in. A real service gets one try, since each may take minutes."""
REAL_CHECK = 0.3
"""Seconds by which the check of a real service may end after that of the stand-in behind it."""
ON_THE_WIRE = 0.01
"""Seconds in which a heartbeat has left on all links."""
GUARD_MARGIN = 1.0
MOST_LOG_BYTES = 1 << 20


class Trials:
    def __init__(self, plan: Plan, stage: Stage, witness: Witness) -> None:
        self._plan, self._spec, self._stage, self._witness = plan, plan.spec, stage, witness
        self._now = asyncio.get_running_loop().time
        self._pause = LOOK_PER_NODE * len(plan.spec.nodes)
        self._untouched = False

    async def run(self, order: Order) -> Trial:
        """Raises LabError if no whole cluster comes up before the fault."""
        stage, tracks, began = self._stage, self._witness.tracks, self._now()
        if not self._untouched:
            await self._new_cluster(order.before)
        reign = _reigns(await self._statuses())
        async with asyncio.TaskGroup() as later:
            before = self._places()
            for track in tracks.values():
                track.outage = 0.0
            struck, tasks = await self._strike(order.damage, later)
            statuses = await self._until_at_rest(order.patience, struck, before)
            for task in tasks:
                task.cancel()
        after, watched = self._places(), self._now() - struck
        outages = {name: round(one.outage, 3) if after[name] else None for name, one in tracks.items()}
        fenced = frozenset(stage.devices.fenced)
        stage.repair()
        missing = await self._until_whole([group for group, node in before.items() if node])
        enabled = [group.name for group in self._spec.groups if group.enabled]
        double = stage.services.two_owners | self._witness.two_owners
        groups = tuple(GroupOutcome(name, before[name], after[name], outages[name], name in double) for name in enabled)
        changed = max(stage.changed, stage.services.changed, *(track.changed for track in tracks.values()))
        harmless = not (missing or double or order.damage.daemons_dead or order.damage.disks_full) and changed < struck
        self._untouched = harmless and reign == _reigns(await self._statuses())
        outcome = Outcome(order.faults, groups, fenced, _waits(statuses) if None in map(outages.get, enabled) else ())
        return Trial(outcome, missing, watched, self._now() - began, take_logs())

    async def _new_cluster(self, wanted: Mapping[str, str]) -> None:
        """Each fault must meet the cluster that what-if has assumed, without the failures and fencings of another."""
        self._stage.switch_all_off()
        take_logs()  # the last words of another trial
        for found in (self._stage.devices.fenced, self._stage.services.two_owners, self._witness.two_owners):
            found.clear()
        self._stage.boot_new_cluster()
        groups = [group for group, node in wanted.items() if node]
        plan = self._plan
        if missing := await self._until_whole(groups, 1 if plan.has_real_services else TRIES_AT_BOOT):
            empty = not plan.prepare and any(cast.mounts for cast in plan.casts.values())
            hint = ". Its shared disk is empty: --prepare fills it" if empty else ""
            raise LabError(f"the cluster did not come up: {missing}{hint}")
        # A node that learned its health late gets its groups after `health_delay`.
        for _ in range(round((self._spec.health_delay + self._spec.timing.deadtime) / self._pause)):
            if self._places() == wanted:
                break
            await asyncio.sleep(self._pause)
        await self._until_whole(groups)

    async def _strike(self, damage: Damage, later: asyncio.TaskGroup) -> tuple[float, list[asyncio.Task[object]]]:
        """Returns the time of the fault, and what is still under way."""
        self._stage.services.slow_down()
        casts, places_now = self._plan.casts, self._places()
        dying = {*damage.services_died, *(group for group, node in damage.services_broken if places_now[group] == node)}
        deaths = [
            later.create_task(self._die(stand_in, places_now[group]))
            for group in sorted(dying)
            if (stand_in := casts[group].dies) is not None and places_now[group]
        ]
        disks = [casts[group].on_disk for group in self._plan.on_shared_disk if places_now[group] in damage.disks_lost]
        for group, node in damage.services_broken:
            if (stand_in := casts[group].refuses) is not None:
                self._stage.services.refuse_starts(stand_in, node)
        if deaths:
            await asyncio.wait(deaths, return_when=asyncio.FIRST_COMPLETED)
        elif mounted := [one for found in disks for one in found if one.probes]:
            await self._after_check(mounted[0])
        else:
            await self._after_heartbeat(damage)
        struck = self._now()
        self._stage.strike(damage)
        orders = [later.create_task(self._ask(node, lambda client: client.standby())) for node in damage.standby]
        return struck, [*deaths, *orders]

    async def _die(self, stand_in: StandIn, node: str) -> None:
        await self._after_check(stand_in)
        self._stage.services.kill(stand_in, node)

    async def _after_check(self, stand_in: StandIn) -> None:
        """The worst moment: hamgrd will notice nothing for a whole `monitor_interval`."""
        if stand_in.polled:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(2 * stand_in.interval + STATUS_TIMEOUT):
                    await self._stage.services.next_check(stand_in)
            await asyncio.sleep(REAL_CHECK if stand_in.watched else 0)

    async def _after_heartbeat(self, damage: Damage) -> None:
        """The worst moment again: the others have just heard the node, and will wait a whole `deadtime` for it."""
        hit = {*damage.nodes_off, *damage.daemons_dead, *(node for node, _ in damage.cables)}
        hit |= {node for node, site in self._plan.sites.items() if site in damage.sites_cut}
        for victim in [node for node in self._spec.names if node in hit][:1]:
            other = next(node for node in self._spec.names if node != victim)
            status = await self._ask(other, AsyncClient.status, STATUS_TIMEOUT)
            links = [link for node in status.nodes if node.name == victim for link in node.links] if status else []
            if heard := [link.heard_ago for link in links if link.heard_ago is not None]:
                await asyncio.sleep(-min(heard) % self._spec.timing.keepalive + ON_THE_WIRE)

    async def _until_at_rest(self, patience: Patience, struck: float, before: Mapping[str, str]) -> dict[str, Status]:
        stage, changed, seen = self._stage, struck, self._places()
        while True:
            await asyncio.sleep(self._pause)
            now, last, seen = self._now(), seen, self._places()
            changed = max(changed, stage.changed, stage.services.changed, now if seen != last else 0.0)
            down = any(before[group] and not node for group, node in seen.items())
            least, calm = (patience.if_down, patience.calm_down) if down else (patience.least, patience.calm)
            if now - struck > patience.most:
                return await self._statuses()
            if now - struck < least:
                continue
            statuses = await self._statuses()
            if self._is_busy(statuses, now - struck):
                changed = max(changed, now - calm + patience.calm)
            awaits_watchdog = down and any(map(misses_a_node, statuses.values()))
            if now - changed >= calm and not (awaits_watchdog and now - struck < patience.for_watchdog):
                return statuses

    def _is_busy(self, statuses: Mapping[str, Status], since_fault: float) -> bool:
        guard_acts = self._spec.timing.lease + self._spec.timing.keepalive + GUARD_MARGIN
        for node in self._stage.first_processes().keys() - statuses.keys():
            holds = self._stage.services.holds(node) or node in self._places().values()
            if (holds and since_fault < guard_acts) or self._stage.has_daemon(node):
                return True
        return any(is_at_work(self._spec, status) for status in statuses.values())

    async def _until_whole(self, groups: list[str], tries: float = math.inf) -> str:
        """Do what an operator does after a repair. Returns what is still missing at the end; "" for nothing.

        tries: so often a failure may be found before it gives up.
        """
        stage, deadline, next_round = self._stage, self._now() + recovery_time(self._spec), 0.0
        while missing := self._missing(groups, statuses := await self._statuses()):
            if self._now() > next_round:
                ended = [
                    f"hamgrd on {node} has ended" for node in stage.first_processes() if not stage.has_daemon(node)
                ]
                failures = [*ended, *_failures(statuses)]
                tries -= bool(failures)
                if tries <= 0 or self._now() > deadline:
                    return next(iter(failures), missing)
                stage.switch_all_on()  # a fencing that waited for its device may have come through
                await self._clean_up(statuses)
                next_round = self._now() + OPERATOR
            await asyncio.sleep(self._pause)
        return ""

    async def _clean_up(self, statuses: Mapping[str, Status]) -> None:
        bad = (GroupState.FAILED.value, GroupState.STOP_FAILED.value)
        for node, status in statuses.items():
            if status.standby:
                await self._ask(node, lambda client: client.online())
            for group in status.groups:
                if group.states.get(node) in bad or any(failure.node == node for failure in group.failures):
                    await self._ask(node, partial(AsyncClient.cleanup, group=group.name))

    def _missing(self, groups: list[str], statuses: Mapping[str, Status]) -> str:
        serving = self._places()
        down = [group for group in groups if not serving[group]]
        cluster = what_is_missing(self._spec, statuses)
        return "; ".join(filter(None, [f"{down[0]} does not serve" if down else "", cluster]))

    def _places(self) -> dict[str, str]:
        return {group: track.node(self._now()) for group, track in self._witness.tracks.items()}

    async def _statuses(self) -> dict[str, Status]:
        """Of the nodes that answer."""
        nodes = [node for node in self._stage.first_processes() if self._stage.has_daemon(node)]
        found = await asyncio.gather(*(self._ask(node, AsyncClient.status, STATUS_TIMEOUT) for node in nodes))
        return {node: status for node, status in zip(nodes, found, strict=True) if status is not None}

    async def _ask(self, node: str, call: Callable[[AsyncClient], Awaitable[T]], timeout: float = 30.0) -> T | None:
        """None if the node refuses, or does not answer."""
        with contextlib.suppress(ClientError, TimeoutError):
            async with asyncio.timeout(timeout), AsyncClient(socket=self._stage.socket(node)) as client:
                return await call(client)
        return None


def take_logs() -> dict[str, str]:
    """What the machines have written since the last call."""
    found = {}
    for file in sorted(places.LOGS.glob("*.log")):
        lines = file.read_bytes()[-MOST_LOG_BYTES:].decode(errors="replace").splitlines(keepends=True)
        file.write_bytes(b"")
        # unshare(1) complains of each power cut: it tries to unblock SIGKILL.
        if text := "".join(line for line in lines if not line.startswith("unshare: sigprocmask")):
            found[file.name] = text
    return found


def _failures(statuses: Mapping[str, Status]) -> list[str]:
    groups = [group for status in statuses.values() for group in status.groups]
    return [f"{group.name} failed on {one.node}: {one.text}" for group in groups for one in group.failures]


def _reigns(statuses: Mapping[str, Status]) -> list[tuple[int, int]]:
    return [(status.incarnation, status.epoch) for status in statuses.values()]


def _waits(statuses: Mapping[str, Status]) -> tuple[str, ...]:
    """As the coordinator tells it, or else any node."""
    for status in sorted(statuses.values(), key=lambda status: status.role != "coordinator"):
        return tuple(waits(status)) or (first_line(status),)
    return ("no hamgrd runs",)
