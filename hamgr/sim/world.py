"""One world: machines, network, arbiter, power and operators under one virtual clock, all from one seed."""

from __future__ import annotations

import itertools
from collections.abc import Iterable

from hamgr.core.cluster import ClusterSpec
from hamgr.core.effects import AskArbiter, BringConfig, Fence, Reply, Send
from hamgr.core.electorate import ARBITER, Electorates
from hamgr.core.events import PacketReceived
from hamgr.core.messages import ArbiterAnswer, Packet
from hamgr.sim.arbiters.host import WHO
from hamgr.sim.arbiters.routing import Arbiters
from hamgr.sim.checks.copies import CopyChecker
from hamgr.sim.checks.invariants import Checker
from hamgr.sim.conditions import CALM, Conditions
from hamgr.sim.configs import Configs
from hamgr.sim.machines.machine import FIRST, UNEDITED, Machine, Outward
from hamgr.sim.machines.process import Process
from hamgr.sim.machines.services import Trouble
from hamgr.sim.maintainers import Maintainers
from hamgr.sim.network import Network
from hamgr.sim.operators import Operators
from hamgr.sim.power import Power
from hamgr.sim.trace import Trace
from hamgr.sim.universe import Universe

COPY_BOOT = 0.5
"""Seconds from the power to the daemon of a copy."""


class World:
    """Makes the parts, and carries between them what leaves a machine. No part knows the world."""

    def __init__(
        self,
        spec: ClusterSpec,
        conditions: Conditions,
        seed: int | str,
        trace: Trace | None = None,
        arbiter_on_disk: bool = False,
    ) -> None:
        self.spec = spec
        self.trace = trace or Trace()
        universe = self._universe = Universe(seed, conditions, self.trace)
        self.engine = universe.engine
        self._numbers = itertools.count(1)
        self._specs = {FIRST: spec}
        self.machines: dict[str, Machine] = {}
        self.copies: dict[str, Machine] = {}
        """Machines that run with the disk, the name and the keys of another one."""
        self.network = Network(self.engine, spec.link_names, conditions, universe.rng("network"), self._arrived)
        self.arbiters = Arbiters(universe, spec, self.machines, self._arbiter_answered, arbiter_on_disk)
        self.arbitration = self.arbiters.own
        self.checker = Checker(self.engine, spec, self.machines, self.copies, self.arbitration)
        self.machines.update((name, self._new_machine(name, self.checker)) for name in spec.names)
        self.power = Power(universe, self.machines, self.checker)
        self.operators = Operators(universe, self.machines, self.checker)
        self.maintainers = Maintainers(self.machines, self.operators, self.checker)
        self.configs = Configs(universe, self.machines, self.network, self.operators, self.wipe, self._specs)

    def start(self, nodes: Iterable[str]) -> None:
        """Start the arbiter and these nodes."""
        self.arbiters.start()
        for name in nodes:
            self.machines[name].power_on()
            self.machines[name].start_daemon()

    def _new_machine(self, name: str, checker: Checker | CopyChecker) -> Machine:
        return Machine(self._universe, name, self.new_number(), self._specs, checker, self._carry, self._process_ended)

    def new_number(self) -> int:
        """The fingerprint of hardware that was never seen before."""
        return next(self._numbers)

    # -- between the parts --------------------------------------------------------------------------------------

    def _carry(self, machine: Machine, process: Process, effect: Outward) -> None:
        match effect:
            case Send(to, to_incarnation, body, number) if not process.muted:
                machine.observer.sends(process, to, body)
                self.network.send(Packet(machine.name, process.incarnation, to, to_incarnation, body, number))
            case AskArbiter(report) if not process.muted:
                self.arbiters.report(machine, process, report)
            case BringConfig(to, life, digest) if not process.muted:
                self.configs.bring(process, to, life, digest)
            case Fence():
                machine.observer.fences(process, effect)
                self.power.fence(process, effect)
            case Reply():
                self.operators.replied(process, effect)

    def _process_ended(self, process: Process) -> None:
        self.operators.process_ended(process)
        self.arbiters.process_ended(process)

    def _arbiter_answered(self, store: str, answer: ArbiterAnswer) -> None:
        self.checker.votes.arbiter_answers(store, answer)

    def _arrived(self, link: str, packet: Packet) -> None:
        copy = self.copies.get(packet.to)
        for machine in (self.machines[packet.to], *([copy] if copy is not None and not copy.deaf else [])):
            process = machine.process
            # As `hamgr.links.codec`: what names another life of the receiver is refused.
            if process is not None and not process.muted and packet.to_incarnation in (0, process.incarnation):
                process.post(PacketReceived(link, packet))

    # -- copies -------------------------------------------------------------------------------------------------

    def copy(self, name: str, alike: bool = False, deaf: bool = False) -> None:
        """A copy of the machine's disk starts on other hardware, if it is at work and has no copy yet. Before any
        coordinator admitted the original, nobody could tell which of the two is one."""
        original = self.machines[name]
        if name not in self.copies and original.process is not None and original.is_known:
            self.checker.ambiguous.add(name)
            copy = self.copies[name] = self._new_machine(name, CopyChecker(self.checker, original))
            copy.become_copy(original, alike, deaf)
            copy.power_on()
            copy.start_daemon_in(COPY_BOOT)

    def end_copy(self, name: str) -> None:
        """Somebody switches it off, for good."""
        copy = self.copies.pop(name, None)
        if copy is not None:
            copy.power_off("somebody switches the copy off")
            copy.held_off = True

    # -- the voters ---------------------------------------------------------------------------------------------

    def wipe(self, machine: Machine) -> bool:
        """Empty its disk; False, and nothing happens, if the cluster can't bear that."""
        if not self.may_wipe(machine.name):
            return False
        machine.disk.wipe()
        self.checker.votes.wiped(machine)
        return True

    def may_wipe(self, voter: str) -> bool:
        """May this voter lose its memory too, with a majority still left that has one?"""
        with_one = {name for name, machine in self.machines.items() if machine.disk.durable.initialised} - {voter}
        if self.arbitration is not None and self.arbitration.voter and voter != WHO:
            with_one.add(ARBITER)
        return not any(electorates.would_miss(with_one) for electorates in self._electorates())

    def goes_on_without_arbiter(self) -> bool:
        """Can the nodes accept another arbiter in place of this one? Else a human has to bring this one back."""
        return all(electorates.is_quorum(self.spec.names) for electorates in self._electorates())

    def _electorates(self) -> list[Electorates]:
        """By the files, and by every record: a coordinator may be about to write other voters down, of whom one is a
        quorum alone (a tie-breaker)."""
        newest = max((machine.disk.durable.state for machine in self.machines.values()), key=lambda state: state.stamp)
        running = [machine.process.node for machine in self.machines.values() if machine.process is not None]
        some = [Electorates(), newest.electorates, *(node.support.electorates for node in running)]
        return [self.spec.electorates(recorded) for recorded in some]

    # -- peace --------------------------------------------------------------------------------------------------

    def repair(self, conditions: Conditions = CALM) -> None:
        """The faults stop and everything is mended: all that can be powered on and healed is."""
        self.trace.note(self.engine.now, "---", "the faults are over, everything is repaired")
        self._universe.conditions = self.network.conditions = conditions
        self.network.extra_loss = 0.0
        self.network.heal()
        for name in list(self.copies):
            self.end_copy(name)
        self.arbiters.repair()
        self.power.repair()
        for machine in self.machines.values():
            machine.disk.repair(conditions)
            machine.watchdog_by_hand = UNEDITED
            machine.set_guard(True)
            for service in machine.services.values():
                service.trouble = Trouble.NONE
        self.tend()

    def tend(self) -> None:
        """Once in a while in peace: whoever is off or without a daemon is started; who is silent is reset."""
        for machine in self.machines.values():
            process = machine.process
            if process is not None and process.muted:
                machine.power_off("reset by an operator, as it is silent")
            if not machine.powered:
                machine.boot()
            elif process is None:
                machine.start_daemon()
