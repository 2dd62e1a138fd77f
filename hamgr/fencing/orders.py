"""Orders one device to switch its machine off, as often as it may be tried, and finds out what came of it.

An agent's `off` is followed by its `status`, which ends with 2 for off (FenceAgentAPI.md of ClusterLabs). Agents of our
own are excused, whose `off` has found it out itself. What that proves is for `verdict.py` to say.
"""

from __future__ import annotations

import logging
from dataclasses import replace

from tenacity import AsyncRetrying, RetryCallState, retry_if_result, stop_after_attempt, wait_exponential

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.core.events import FenceOutcome
from hamgr.fencing import sbd
from hamgr.fencing.calls import AgentCalls
from hamgr.fencing.process import AgentExit, AgentNotRun
from hamgr.fencing.verdict import Evidence, Judgement, Order, Reading, judge
from hamgr.fencing.worker_client import WorkerLost
from hamgr.machine.words import WAS_OFF, WAS_ON

log = logging.getLogger(__name__)

FIRST_PAUSE, LONGEST_PAUSE = 0.05, 1.0
"""Seconds between two attempts of one device."""

READS_BACK_ITSELF = frozenset({"fence_hamgr_ipmi", "fence_hamgr_ssh", "fence_hamgr_disk", "fence_hamgr_scsi"})
"""Our agents whose `off` succeeds only with proof, and says with which. After IPMI's, asking again would cost 20 ms; a
victim of SSH can't be asked any more."""

STATUS_OFF = 2
_UNKNOWN_TEXT = "outcome unknown"
_MISSING_AS_OFF = "missing_as_off"


class Orders:
    """Of one node. What it remembers of a device outlives levels, rounds and reigns."""

    def __init__(self, calls: AgentCalls) -> None:
        self._calls = calls
        self._unsure: set[str] = set()
        """Devices with an order whose end is unknown, and none that was confirmed since."""
        self._taken: set[str] = set()
        """Devices that took their machine's key from the disks, by an order of this node."""

    async def off(self, device: FenceDeviceConfig) -> tuple[Judgement, int]:
        """What the last attempt has proven, and their number."""

        def announce(state: RetryCallState) -> None:
            assert state.outcome is not None
            log.warning(
                "fence device %s, attempt %d of %d: %s; trying again",
                device.name, state.attempt_number, device.attempts, state.outcome.result().reason,
            )  # fmt: skip

        retrying = AsyncRetrying(
            retry=retry_if_result(lambda found: not found.lets_go_on),
            stop=stop_after_attempt(max(1, device.attempts)),
            wait=wait_exponential(multiplier=FIRST_PAUSE, max=LONGEST_PAUSE),
            before_sleep=announce,
            retry_error_callback=lambda state: state.outcome.result() if state.outcome else None,
        )
        try:
            last: Judgement = await retrying(self._attempt, device)
        except AgentNotRun as error:  # trying again won't help
            last = judge(Evidence(Order.REFUSED, said=str(error), interrupted_before=device.name in self._unsure))
        return last, retrying.statistics["attempt_number"]

    async def _attempt(self, device: FenceDeviceConfig) -> Judgement:
        """Raises AgentNotRun if no order was given."""
        before = device.name in self._unsure
        # Until its end is known: this call itself may be cancelled.
        self._unsure.add(device.name)
        try:
            evidence = await self._order(device)
        except AgentNotRun:
            if not before:
                self._unsure.discard(device.name)
            raise
        found = judge(replace(evidence, interrupted_before=before))
        if found.outcome is not FenceOutcome.UNKNOWN or (found.neutral and not before):
            self._unsure.discard(device.name)
        elif device.agent not in self._calls.known:
            # It was too slow to say so when hamgrd started: perhaps it needs more time for an order as well.
            await self._calls.learn(device)
        return found

    async def _order(self, device: FenceDeviceConfig) -> Evidence:
        agent = known_agents.name(device)
        if agent in known_agents.SWITCHES_NOTHING:
            return await self._ask(device)
        if agent == known_agents.SBD:
            return await self._pill(device)
        if await self._calls.is_ours(device, READS_BACK_ITSELF):
            off = await self._off(device)
            return off if off.order is not Order.DONE else replace(off, reading=Reading.BY_ITSELF)
        if agent in known_agents.KEYS:
            return await self._take_key(device)
        off = await self._off(device)
        if off.order is not Order.DONE:
            return off
        return await self._read_back(device, replace(off, before=self._power_before(device, off.said)))

    def _power_before(self, device: FenceDeviceConfig, said: str) -> str:
        """The agents of ClusterLabs look before they switch. A port that was open says nothing of a machine's power."""
        metadata = self._calls.known.get(device.agent)
        if (
            known_agents.name(device) in known_agents.WITHOUT_POWER
            or device.unfence
            or not metadata
            or metadata.automatic
        ):
            return ""
        return {"Success: Powered OFF": WAS_ON, "Success: Already OFF": WAS_OFF}.get(said, "")

    async def _ask(self, device: FenceDeviceConfig) -> Evidence:
        """An agent that switches nothing, whether the next may go."""
        found = await self._off(device)
        if found.order is Order.DONE:
            return replace(found, reading=Reading.NOTHING)
        return replace(found, order=Order.REFUSED)  # nothing of it can take effect later

    async def _take_key(self, device: FenceDeviceConfig) -> Evidence:
        """The agent gives no order for a key that is not there, and does not look then whether the disk is guarded."""
        there = (await self._status(device)).code == 0
        off = await self._off(device)
        if off.order is not Order.DONE:
            return off
        if there:
            found = await self._read_back(device, off)
            if found.reading is Reading.OFF:
                self._taken.add(device.name)
            return found
        why = (
            f"{device.node} had no key on the disks, so none was removed. It may still be able to write if its hamgrd"
            " never registered a key"
        )
        found = await self._read_back(device, replace(off, order=Order.NEEDLESS))
        return replace(found, said=found.said or why, echoes=device.name not in self._taken)

    async def _pill(self, device: FenceDeviceConfig) -> Evidence:
        wait = await sbd.message_wait(device)
        if wait is None:
            return Evidence(Order.REFUSED, said="sbd can't read any of its disks (try sbd -d DISK dump)")
        ended = await sbd.write_pill(device, wait)
        if ended.code == 0 and ended.seconds >= wait:
            # The agent's status would only repeat the pill, or say that the machine has booted since.
            return Evidence(Order.DONE, Reading.BY_ITSELF, f"by a pill that was on most disks for {wait:g} s (msgwait)")
        # Whatever sbd says, the pill may be on a disk.
        said = f"{self._calls.said(device, 'off', ended)}; the pill needs {wait:g} s (msgwait)"
        return Evidence(Order.INTERRUPTED, said=said)

    async def _off(self, device: FenceDeviceConfig) -> Evidence:
        """The order alone."""
        try:
            off = await self._calls.call(device, "off")
        except WorkerLost as error:
            return Evidence(Order.INTERRUPTED, said=str(error))
        if off.code == 0:
            return Evidence(Order.DONE, said=off.stdout.strip().removeprefix("Off: "))
        unsure = off.code is None or off.code < 0 or _UNKNOWN_TEXT in off.stderr
        return Evidence(Order.INTERRUPTED if unsure else Order.REFUSED, said=self._calls.said(device, "off", off))

    async def _read_back(self, device: FenceDeviceConfig, off: Evidence) -> Evidence:
        metadata = self._calls.known.get(device.agent)
        # Only an agent that describes itself, and leaves status out, is excused.
        if metadata is not None and "status" not in metadata.actions:
            return replace(off, reading=Reading.NONE)
        lenient = device.options.get(_MISSING_AS_OFF, "0") != "0"
        strict = {name: value for name, value in device.options.items() if name != _MISSING_AS_OFF}
        try:
            status = await self._status(replace(device, options=strict))
            if lenient and status.code not in (0, STATUS_OFF) and (await self._status(device)).code == STATUS_OFF:
                return replace(off, reading=Reading.MISSING)
        except (AgentNotRun, WorkerLost) as error:
            return replace(off, reading=Reading.FAILED, said=str(error))
        if status.code in (0, STATUS_OFF):
            return replace(off, reading=Reading.ON if status.code == 0 else Reading.OFF, said="")
        return replace(off, reading=Reading.FAILED, said=self._calls.said(device, "status", status))

    async def _status(self, device: FenceDeviceConfig) -> AgentExit:
        return await self._calls.call(device, "status")
