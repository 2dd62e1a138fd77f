"""The people who put a node, a group or the network into maintenance, and work on groups by hand meanwhile."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Mapping

from hamgr.core.cluster import ClusterSpec
from hamgr.core.events import Verb
from hamgr.core.local.own_groups import Busy
from hamgr.sim.checks.invariants import Checker
from hamgr.sim.lies import Lines
from hamgr.sim.machines.machine import Machine
from hamgr.sim.operators import Operators

NETWORK = "network"


class Maintainers:
    def __init__(self, machines: Mapping[str, Machine], operators: Operators, checker: Checker) -> None:
        self._machines = machines
        self._operators = operators
        self._checker = checker
        self._promised = checker.maintenance.promised
        self._ends_asked: Counter[str] = Counter()
        self._ends_done: Counter[str] = Counter()

    def begin(self, name: str, at: str = "") -> None:
        """name: of a node, of a group, or `NETWORK`."""
        ends = self._ends_done[name]

        def answered(done: bool, text: str) -> None:
            # An end that was not confirmed may still be on its way.
            if done and self._ends_asked[name] == ends:
                self._promised[name] = self._members()

        self._ask(Verb.NETWORK_MAINTENANCE_ON if name == NETWORK else Verb.PART_MAINTENANCE_ON, name, at, answered)

    def end(self, name: str, at: str = "") -> None:
        def answered(done: bool, text: str) -> None:
            self._ends_done[name] += done

        self._promised.pop(name, None)
        self._ends_asked[name] += 1
        self._ask(Verb.NETWORK_MAINTENANCE_OFF if name == NETWORK else Verb.PART_MAINTENANCE_OFF, name, at, answered)

    def _ask(self, verb: Verb, name: str, at: str, then: Callable[[bool, str], None]) -> None:
        node = name if name in self._machines else ""
        self._operators.ask(verb, node, "" if node or name == NETWORK else name, at, then)

    def _members(self) -> set[int]:
        """The lives that their own disks name."""
        rosters = {name: machine.disk.durable.state.roster for name, machine in self._machines.items()}
        return {entry.incarnation for name, roster in rosters.items() for entry in roster if entry.node == name}

    def by_hand(self, group: str, node: str) -> None:
        """Stop the group, and start it on this node ("": nowhere). As the manual asks, they do so only in a confirmed
        maintenance of the group or of its node, and while all daemons are at rest."""
        owners = self._checker.owners(group)
        lives = next((self._promised[name] for name in (group, *owners) if name in self._promised), set())
        if not all(_at_rest(machine, group, lives) for machine in self._machines.values()):
            return
        for machine in self._machines.values():
            machine.services[group].stop_by_hand()
        if node and not self._machines[node].services[group].spec.needs and not self._checker.owners(group):
            self._machines[node].services[group].start_by_hand()
            self._checker.consent.said(Verb.TAKEOVER, node, group)


def _at_rest(machine: Machine, group: str, lives: set[int]) -> bool:
    process = machine.process
    if process is None or process.incarnation not in lives or process.node.condition.leaving:
        return False
    busy = process.node.own_groups.groups[group].busy in (Busy.START, Busy.STOP)
    return not busy and group in process.node.stored.left_alone()


class MaintenanceEpisodes:
    """For `hamgr.sim.schedule`. Each is a maintenance, with trouble at its beginning, in the middle and at its end."""

    def __init__(self, rng: random.Random, spec: ClusterSpec) -> None:
        self._rng = rng
        self._spec = spec

    def episodes(self) -> dict[Callable[[], Lines], int]:
        return {self._of_a_group: 60, self._of_a_node: 60, self._of_the_network: 40}

    def _of_a_group(self) -> Lines:
        group = self._rng.choice(self._spec.groups).name
        return self._work(group, group)

    def _of_a_node(self) -> Lines:
        return self._work(self._rng.choice(self._spec.names), self._rng.choice(self._spec.groups).name)

    def _of_the_network(self) -> Lines:
        return self._work(NETWORK, self._rng.choice(self._spec.groups).name)

    def _work(self, name: str, group: str) -> Lines:
        rng = self._rng
        end = rng.uniform(2.0, 35.0)
        yield 0.0, f"maintain {name} on"
        for _ in range(rng.randint(0, 2)):
            at = rng.choice((end - 0.01, rng.uniform(0.0, end)))
            yield at, f"by-hand {group} {rng.choice((*self._spec.names, 'none'))}"
        for _ in range(rng.randint(0, 2)):
            at = rng.choice((0.0, rng.uniform(0.0, end), end)) + rng.choice((0.0, rng.uniform(0.0, 0.05), rng.random()))
            yield from ((at + later, line) for later, line in self._trouble())
        yield end, f"maintain {name} off"
        yield end + rng.uniform(5.0, 30.0), f"maintain {name} off"

    def _trouble(self) -> Lines:
        rng, names = self._rng, self._spec.names
        node, over = rng.choice(names), rng.choice((rng.uniform(0.1, 8.0), rng.uniform(8.0, 60.0)))
        if rng.random() < 0.5:
            yield 0.0, f"{rng.choice(('leave', 'leave', 'kill', 'power-off'))} {node}"
            yield over, f"start {node}"
            return
        others = [name for name in names if name != node] + ["arbiter"] * self._spec.arbiter
        for other in others:
            yield 0.0, f"cut {node} {other}"
            yield over, f"heal {node} {other}"
