"""What a maintenance promises: hamgr leaves things alone, and nobody counts on a watchdog that will not bite."""

from __future__ import annotations

from collections.abc import Mapping

from hamgr.core.cluster_state import Standing
from hamgr.core.epochs import is_overriding
from hamgr.sim.checks.violation import Violation
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process


class MaintenanceChecker:
    """promised: the nodes and groups of which an operator was told that they are in maintenance, until one asks for the
    end. Each has the lives that had this on disk then."""

    def __init__(self, machines: Mapping[str, Machine]) -> None:
        self._machines = machines
        self.promised: dict[str, set[int]] = {}

    def touches(self, process: Process, group: str) -> None:
        """A daemon starts or stops a group; never one that it knows to be in maintenance."""
        state = process.node.stored
        if state.maintenance or any(group in part.groups or part.node == process.name for part in state.parts):
            raise Violation("maintenance", f"{process.name} touches {group} in maintenance")

    def starts(self, process: Process, group: str) -> None:
        """Also a daemon that missed the maintenance gets no such order; unless one node decides alone."""
        alone = process.node.spec.two_node or is_overriding(process.node.election.epoch)
        if not alone and {group, process.name} & self.promised.keys():
            raise Violation("maintenance", f"{process.name} starts {group} after a maintenance was confirmed")

    def state_stored(self) -> None:
        """No cluster state counts on the watchdog of a node whose own disk has an earlier one that spares it."""
        states = {name: one.disk.durable.state for name, one in self._machines.items() if not one.spec.two_node}
        spared = {name: state.stamp for name, state in states.items() if name in state.spared}
        for holder, state in states.items() if spared else ():
            for entry in state.roster:
                counted = entry.standing is Standing.MEMBER and entry.reset_ms
                if counted and entry.node in spared and state.stamp >= spared[entry.node]:
                    text = f"{holder} counts on the watchdog of {entry.node}, which {spared[entry.node]} spares"
                    raise Violation("spared", text)
