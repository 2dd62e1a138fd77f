"""Fence devices and power switches: an *off* may work, fail, be interrupted, and work after everybody has given it up.

What an agent and its device say is judged by the very function that the fence runner asks (`hamgr.fencing.verdict`).

A device may also lie: it reads off, and the machine runs on. Nothing can be safe then, and what comes of it is laid to
the device (`lying-device`), not to hamgr.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping

from hamgr.core.effects import Fence
from hamgr.core.events import FenceFinished, FenceOutcome
from hamgr.fencing.verdict import Evidence, Order, Reading, judge
from hamgr.sim.checks.invariants import Checker
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process
from hamgr.sim.universe import Universe

AGENT_TIMEOUT = 4.0
"""Seconds after which an agent that hears nothing from its device is killed."""


class FenceMode(enum.Enum):
    OK = "ok"
    FAIL = "fail"
    HANG = "hang"
    """The device never does it, and the agent is killed."""
    LATE = "late"
    """The device does it after the agent was killed."""
    ECHO = "echo"
    """As HANG; and the status of the device tells the last order, so that the next agent finds the machine off."""
    LIE = "lie"


class Power:
    def __init__(self, universe: Universe, machines: Mapping[str, Machine], checker: Checker) -> None:
        self._universe = universe
        self._machines = machines
        self._checker = checker
        self._rng = universe.rng("power")
        self.modes = dict.fromkeys(machines, FenceMode.OK)
        self.fenced: set[str] = set()
        """The nodes that a fence agent ever read as off."""
        self._unsure: set[tuple[Process, str]] = set()
        """(daemon, victim): an order of that daemon's agents ended in a way that nobody knows. No other life of it
        remembers that (`hamgr.fencing.runner`)."""
        self._ordered: set[str] = set()
        """The nodes whose device was told off last, and has not done it."""

    def repair(self) -> None:
        """All devices work again, and have done what they were told or never will."""
        self.modes = dict.fromkeys(self.modes, FenceMode.OK)
        self._ordered.clear()

    def fence(self, process: Process, order: Fence) -> None:
        """Run the agents of one level. They go on when the daemon that began them is paused or dead."""
        victim = self._machines[order.node]
        low, high = self._universe.conditions.fence
        took = low if low == high else self._rng.uniform(low, high)
        mode = self._mode(order.node)
        process.note(f"fence {order.fence} of {order.node} at level {order.level + 1} begins ({mode.value})")
        match mode:
            case FenceMode.OK:
                self._universe.engine.after(took * 0.8, self._off, victim)
                self._universe.engine.after(took, self._read_back, process, order)
            case FenceMode.FAIL:
                self._universe.engine.after(took, self._ended, process, order, Order.REFUSED, None, False)
            case FenceMode.HANG:
                self._give_up(process, order)
            case FenceMode.LATE:
                self._give_up(process, order)
                self._universe.engine.after(AGENT_TIMEOUT + took, self._off, victim)
            case FenceMode.ECHO if order.node in self._ordered:
                self._universe.engine.after(took, self._ended, process, order, Order.NEEDLESS, Reading.OFF, True)
            case FenceMode.ECHO:
                self._ordered.add(order.node)
                self._give_up(process, order)
            case FenceMode.LIE:
                self._universe.engine.after(took, self._lie, process, order)

    def _lie(self, process: Process, order: Fence) -> None:
        if self._machines[order.node].powered:
            self._checker.lied(order.node)
        self._ended(process, order, Order.DONE, Reading.OFF, False)

    def _mode(self, node: str) -> FenceMode:
        mode, conditions, rng = self.modes[node], self._universe.conditions, self._rng
        if mode is FenceMode.OK and conditions.fence_fails and rng.random() < conditions.fence_fails:
            return rng.choice((FenceMode.FAIL, FenceMode.HANG))
        if mode is FenceMode.OK and conditions.fence_late and rng.random() < conditions.fence_late:
            return FenceMode.LATE
        return mode

    def _give_up(self, process: Process, order: Fence) -> None:
        self._universe.engine.after(AGENT_TIMEOUT, self._ended, process, order, Order.INTERRUPTED, None, False)

    def _off(self, victim: Machine) -> None:
        if victim.powered:
            self._universe.trace.counts["fenced"] += 1
        victim.power_off("fenced")
        victim.repower()

    def _read_back(self, process: Process, order: Fence) -> None:
        reading = Reading.ON if self._machines[order.node].powered else Reading.OFF
        self._ended(process, order, Order.DONE, reading, False)

    def _ended(self, process: Process, order: Fence, how: Order, reading: Reading | None, echoes: bool) -> None:
        """The agent came to its end, or was killed: what it has proven is for hamgr to say."""
        who = (process, order.node)
        found = judge(Evidence(how, reading, interrupted_before=who in self._unsure, echoes=echoes))
        if found.outcome is FenceOutcome.UNKNOWN:
            self._unsure.add(who)
        else:
            self._unsure.discard(who)
        if found.outcome is FenceOutcome.CONFIRMED:
            self.fenced.add(order.node)
            if not self._machines[order.node].powered:
                self._checker.read_off(order.node)
        if process.alive:
            process.note(f"fence {order.fence} of {order.node} ends: {found.outcome.value}, {found.reason}")
        process.post(FenceFinished(order.fence, order.node, found.outcome, found.reason))
