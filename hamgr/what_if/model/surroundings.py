"""What all parts of one simulated cluster share."""

from __future__ import annotations

from hamgr.faults.outcome import Times
from hamgr.faults.topology import Topology
from hamgr.sim.conditions import Conditions
from hamgr.sim.trace import Trace
from hamgr.sim.universe import Universe
from hamgr.what_if.model.hardware import Hardware
from hamgr.what_if.model.pace import LeapingEngine
from hamgr.what_if.model.record import Record
from hamgr.what_if.times import completed

LATENCY = 0.0005
"""Seconds from one machine to another."""

WRITE = 0.002
"""Seconds for a record to reach a disk."""


class Surroundings(Universe):
    """struck: the faults have come. Before that, groups start and stop at once, whatever their time-outs say.
    takes_shortcuts: if not, every heartbeat is sent and judged. That is the measure for the shortcuts."""

    engine: LeapingEngine

    def __init__(self, topology: Topology, times: Times) -> None:
        super().__init__("what-if", Conditions(latency=(LATENCY, LATENCY), disk=(WRITE, WRITE)), Trace())
        self.engine = LeapingEngine()
        self.topology = topology
        self.config = topology.config
        self.times = completed(self.config, times)
        self.hardware = Hardware(topology)
        self.record = Record(self.engine, [group.name for group in self.config.groups])
        self.struck = False
        self.takes_shortcuts = True

    # Nobody reads the hash of this run.

    def note(self, who: str, text: str) -> None: ...

    def tell(self, who: str, text: str) -> None: ...

    def digest(self, who: str, what: str) -> None: ...
