"""The people who use the cluster: they ask a daemon that runs, and confirm a node as off only while it is."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from hamgr.core.effects import Reply
from hamgr.core.events import OperatorAsked, Verb
from hamgr.sim.checks.consent import OPERATOR
from hamgr.sim.checks.invariants import Checker
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process
from hamgr.sim.universe import Universe

Answered = Callable[[bool, str], None]

LATE_ENOUGH = 15.0
"""Seconds for which a machine is kept off after a confirmation that nobody answered: longer than any packet lives."""

MOST_MOVES = 6
REST = 2.0
"""Seconds after which an operator looks whether there is more to rebalance."""


class Operators:
    def __init__(self, universe: Universe, machines: Mapping[str, Machine], checker: Checker) -> None:
        self._universe = universe
        self._machines = machines
        self._checker = checker
        self._rng = universe.rng("operator")
        self._open: dict[tuple[Process, int], Answered] = {}

    def ask(
        self,
        verb: Verb,
        node: str = "",
        group: str = "",
        at: str = "",
        then: Answered | None = None,
        config: str = "",
        nodes: tuple[str, ...] = (),
        groups: tuple[str, ...] = (),
        force: bool = False,
    ) -> bool:
        """Ask at this node, else at any that runs; False if there is none. `then` hears the answer, if one comes."""
        machine = self._machines[at] if at else self._someone(node)
        if machine is None or machine.process is None:
            return False
        process = machine.process
        self._checker.consent.said(verb, node, group)
        request = next(process.requests)
        process.note(f"an operator asks: {' '.join(word for word in (verb.value, group, node, config) if word)}")
        if then is not None:
            self.listen(process, request, then)
        process.post(OperatorAsked(request, verb, node, group, OPERATOR, config, nodes, groups, force))
        return True

    def listen(self, process: Process, request: int, then: Answered) -> None:
        """Who asked this waits for the answer, or for the end of the daemon."""
        self._open[process, request] = then

    def _someone(self, besides: str) -> Machine | None:
        running = [machine for machine in self._machines.values() if machine.running]
        others = [machine for machine in running if machine.name != besides] or running
        return self._rng.choice(others) if others else None

    def replied(self, process: Process, reply: Reply) -> None:
        process.note(f"answers: {reply.text}")
        process.tell("done" if reply.done else "refused")
        then = self._open.pop((process, reply.request), None)
        if then is not None:
            then(reply.done, reply.text)

    def process_ended(self, process: Process) -> None:
        for key in [key for key in self._open if key[0] is process]:
            self._open.pop(key)(False, "the connection broke")

    def override(self, machine: Machine, looks: bool) -> None:
        """Have this node go on without a quorum. looks: only if all that it does not hear are really off, and they are
        kept off until the answer came."""
        process = machine.process
        if process is None or process.paused or process.muted:
            return
        heard = process.node.membership.alive()
        lost = [self._machines[name] for name in process.node.spec.names if name not in (*heard, machine.name)]
        if looks and any(one.powered or one.held_off for one in lost):
            return

        def answered(done: bool, text: str) -> None:
            for one in lost:
                one.held_off = False
                one.repower()

        for one in lost:
            if looks:
                one.held_off = True
                self._checker.acknowledged(one.name)
            else:
                self._checker.said_blindly(one.name)
        self.ask(
            Verb.OVERRIDE,
            at=machine.name,
            then=answered if looks else None,
            nodes=tuple(one.name for one in lost),
        )

    def rebalance(self, groups: tuple[str, ...], moves: int = MOST_MOVES) -> None:
        """Have the next move done that the coordinator tells of, and then the next, as `hamgr rebalance` does."""

        def again(done: bool, text: str) -> None:
            if done and moves > 1:
                self._universe.engine.after(REST, self.rebalance, groups, moves - 1)

        for machine in self._machines.values():
            process = machine.process
            if process is None or process.paused or process.muted:
                continue
            balance = process.node.balance(groups)
            if balance is not None and (move := next(balance.moves, None)) is not None:
                self.ask(Verb.REBALANCE, move.target, move.group, then=again, groups=groups)
                return

    def confirm_fenced(self, victim: Machine) -> None:
        """Say that the victim is off, if it is; it stays off until the answer came and could have been heard."""
        if victim.powered or victim.held_off:
            return

        def answered(done: bool, text: str) -> None:
            # Without an answer the word may still be on its way.
            self._universe.engine.after(0.0 if done else LATE_ENOUGH, release)

        def release() -> None:
            victim.held_off = False
            victim.repower()

        victim.held_off = True
        self._checker.acknowledged(victim.name)
        if not self.ask(Verb.CONFIRM_FENCED, victim.name, then=answered):
            victim.held_off = False
