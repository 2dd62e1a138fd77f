"""Which arbiter a node reaches: the cluster's own, a second process over the same store, or a stranger."""

from __future__ import annotations

from collections.abc import Mapping

from hamgr.core.cluster import ClusterSpec
from hamgr.core.messages import ArbiterReport
from hamgr.core.tiebreak.decide import VoteBook
from hamgr.sim.arbiters.disk import DiskArbitration
from hamgr.sim.arbiters.host import STRANGER, WHO, Answered, Arbitration, Kept
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process
from hamgr.sim.universe import Universe

AnyArbiter = Arbitration | DiskArbitration


class Arbiters:
    """A cluster without an arbiter has none of the three."""

    def __init__(
        self, universe: Universe, spec: ClusterSpec, machines: Mapping[str, Machine], answered: Answered, on_disk: bool
    ) -> None:
        self._machines = machines
        self.own: AnyArbiter | None = None
        self.second: Arbitration | None = None
        """Another process over the same store."""
        self.stranger: Arbitration | None = None
        """An arbiter with a store of its own, and votes of its own."""
        self._reached: dict[str, AnyArbiter] = {}
        if not spec.arbiter:
            return
        if on_disk:
            self.own = DiskArbitration(universe, machines, answered, spec.names)
        else:
            self.own = Arbitration(universe, machines, answered, Kept(), WHO)
            self.second = Arbitration(universe, machines, answered, self.own.kept, "second")
        self.stranger = Arbitration(universe, machines, answered, Kept(STRANGER, VoteBook(voter=True)), "stranger")
        for name in spec.names:
            self._connect(name, self.own)

    def start(self) -> None:
        if self.own is not None and self.stranger is not None:
            self.own.start()
            self.stranger.start()

    def report(self, machine: Machine, process: Process, report: ArbiterReport) -> None:
        arbiter = self._reached.get(machine.name)
        if isinstance(arbiter, DiskArbitration):
            arbiter.report(machine, process, report)
        elif arbiter is not None:
            arbiter.report(process, report)

    def process_ended(self, process: Process) -> None:
        for arbiter in (self.own, self.second, self.stranger):
            if arbiter is not None and (arbiter.up or arbiter is not self.second):
                arbiter.process_ended(process)

    def lead(self, node: str, to: AnyArbiter | None) -> None:
        """Where the address of a node's arbiter leads to from now on. Before there is a stranger, all must have it on
        record which store is the cluster's."""
        durables = [machine.disk.durable for machine in self._machines.values()]
        if to is self.stranger and not all(durable.state.arbiter or not durable.initialised for durable in durables):
            return
        before = self._reached.get(node)
        if to is None or before is None or to is before:
            return
        if to is self.second and not to.up:
            # From now on there are two processes, and each looks before it speaks.
            to.kept.shared = True
            to.start()
        before.dismiss(node)
        self._connect(node, to)

    def _connect(self, node: str, to: AnyArbiter) -> None:
        self._reached[node] = to
        if isinstance(to, Arbitration):
            to.nodes.add(node)

    def repair(self) -> None:
        """Every node reaches the cluster's own arbiter again, and that works."""
        if self.own is None:
            return
        for name in self._machines:
            self.lead(name, self.own)
        self.own.heal()
        self.own.store_fails = False
        self.own.start()
