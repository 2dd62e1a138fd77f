"""What must hold after every event, checked against the truth of the simulated world.

The checks know nothing of how the core decides: they see what daemons did (packets sent, records on disk, groups
started) and what really was the case on each machine.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hamgr.core.cluster import ClusterSpec, GroupState
from hamgr.core.cluster_state import ClusterState, Standing
from hamgr.core.effects import Announce, Fence, Kind, Record, StandbyRecord, StateRecord, VoteRecord
from hamgr.core.messages import Body, Farewell, Heartbeat, Report, VoteReply
from hamgr.sim.arbiters.routing import AnyArbiter
from hamgr.sim.checks.consent import Consent
from hamgr.sim.checks.maintenance import MaintenanceChecker
from hamgr.sim.checks.violation import Violation
from hamgr.sim.checks.votes import VoteChecker
from hamgr.sim.engine import Engine
from hamgr.sim.machines.machine import FIRST, Machine
from hamgr.sim.machines.process import Process

NEVER = float("-inf")

CLOCK_SLACK = 0.999
"""Two clocks may differ by a few hundred parts in a million over a stretch that both count."""


LYING = "lying-device"
"""What is broken when a fence device said off of a machine that ran on: no cluster can be safe with it."""


BLIND = "blind-operator"
"""What is broken when an operator said of machines that he did not look at that they are off, and they were on."""


class Checker:
    def __init__(
        self,
        engine: Engine,
        spec: ClusterSpec,
        machines: Mapping[str, Machine],
        copies: Mapping[str, Machine],
        arbiter: AnyArbiter | None,
    ) -> None:
        self._engine = engine
        self._spec = spec
        self._machines = machines
        self._copies = copies
        names = spec.names
        self._active: dict[str, list[str]] = {group.name: [] for group in self._spec.groups}
        self._said_stopped_at: dict[tuple[str, str, int], float] = {}
        self._read_off: dict[str, float] = dict.fromkeys(names, NEVER)
        self._left: dict[str, float] = dict.fromkeys(names, NEVER)
        self._acknowledged: dict[str, float] = dict.fromkeys(names, NEVER)
        self.configs: dict[int, str] = {0: FIRST}
        self.starts = 0
        self._members: dict[int, float] = {}
        """Life -> when the first cluster state that names it as a member came to a disk."""
        self._liars: set[str] = set()
        self.consent = Consent(engine, spec, machines)
        self.maintenance = MaintenanceChecker(machines)
        self.votes = VoteChecker(spec.names, machines, arbiter)
        self.ambiguous: set[str] = set()
        """The nodes whose name two machines ever had."""
        self._blind: set[str] = set()

    # -- one owner ----------------------------------------------------------------------------------------------

    def activated(self, machine: Machine, group: str) -> None:
        owners = self._active[group]
        owners.append(machine.label)
        if len(owners) > 1:
            raise self._fault_of("one-owner", owners, f"group {group} is active on {' and on '.join(owners)}")
        self._has_room(machine)

    def _has_room(self, machine: Machine) -> None:
        spec = self._spec
        active = [group for group in spec.groups if machine.services[group.name].active]
        for what, most in spec.node(machine.name).capacity:
            used = sum(dict(group.needs).get(what, 0) for group in active)
            if used > most:
                text = f"{' and '.join(group.name for group in active)} on {machine.name} use {what} {used} of {most}"
                raise Violation("capacity", text)

    def deactivated(self, machine: Machine, group: str) -> None:
        self._active[group].remove(machine.label)

    def owners(self, group: str) -> list[str]:
        return self._active[group]

    # -- the takeover rule --------------------------------------------------------------------------------------

    def group_starts(self, machine: Machine, group: str) -> None:
        """A start begins on this machine: every other configured node must be accounted for."""
        self.starts += 1
        process = machine.process
        assert process is not None
        if process.node.staged.pending:
            text = f"{machine.name} starts {group} with a configuration that it knows to be replaced"
            raise Violation("configuration", text)
        self._is_wanted(process, group)
        self.maintenance.starts(process, group)
        epoch = process.node.election.epoch
        self.votes.is_acted_upon(machine, epoch)
        for copy in self._copies.values():
            if copy.services[group].active:
                raise Violation("one-owner", f"{machine.name} starts {group} while it is active on {copy.label}")
        for other in self._machines.values():
            if other is machine:
                continue
            if other.services[group].active:
                text = f"{machine.name} starts {group} while it is active on {other.name}"
                raise self._fault_of("one-owner", [other.name], text)
            if other.name in process.node.spec.names and not self._accounted_for(other, group, epoch):
                raise self._fault_of(
                    "takeover-rule",
                    [other.name],
                    f"{machine.name} starts {group} in epoch {epoch}, and {other.name} neither reported it stopped in"
                    " that epoch, nor was read off, nor left, nor lost its lease to a watchdog, nor was confirmed off",
                )

    def _is_wanted(self, process: Process, group: str) -> None:
        name = process.name
        if last := self.consent.missing_for_start(process.node.spec.group(group), name):
            text = f"{name} starts {group}, which ran on {last}, and no human said that it may move"
            raise Violation("human", text)
        self.consent.starts(group, name, process.node.election.following)

    def _fault_of(self, name: str, nodes: list[str], text: str) -> Violation:
        """The violation, laid to the fence device if one of these nodes' lied."""
        liars = [node for node in nodes if node in self._liars]
        if not liars and (blind := [node for node in nodes if node in self._blind]):
            return Violation(BLIND, f"{text}; an operator said that {blind[0]} is off, and it was on")
        if not liars:
            return Violation(name, text)
        return Violation(LYING, f"{text}; the fence device of {liars[0]} says that it is off, and it was on")

    def said_blindly(self, node: str) -> None:
        """An operator says that it is off, without looking."""
        if self._machines[node].powered:
            self._blind.add(node)

    def lied(self, node: str) -> None:
        """The fence device of this node says that it is off, while it is on."""
        self._liars.add(node)
        self.consent.is_off(node)

    def _accounted_for(self, other: Machine, group: str, epoch: int) -> bool:
        gone = self.surely_off_at(other.name)
        # That it never ran the group is no excuse: somebody must have made sure of this node at some time.
        surely_gone = gone > NEVER and gone >= other.services[group].last_active
        return surely_gone or self._said_stopped(other, group, epoch) or self._watchdog_was_due(other)

    def _said_stopped(self, other: Machine, group: str, epoch: int) -> bool:
        if self.votes.coordinators.get(epoch) == other.name:
            # A coordinator reports to itself; that the group is inactive there was seen.
            return True
        said = self._said_stopped_at.get((other.name, group, epoch), NEVER)
        return said > NEVER and said >= other.services[group].last_active

    def _watchdog_was_due(self, other: Machine) -> bool:
        hold_time = other.hold_time
        return hold_time is not None and self._engine.now - other.lease_end() >= hold_time * CLOCK_SLACK

    def read_off(self, node: str) -> None:
        """A fence agent reads the node's power as off."""
        self._read_off[node] = self._engine.now
        self.consent.is_off(node)

    def acknowledged(self, node: str) -> None:
        """An operator saw that the node is off, and says so."""
        self._acknowledged[node] = self._engine.now

    def exits(self, process: Process) -> None:
        """The daemon ends by itself. In maintenance it says no farewell, and leaves what runs."""
        if not process.node.stored.maintenance or process.node.condition.farewell_until is not None:
            self._leaves(self._machines[process.name], process.node.leaving.left_running)

    def _leaves(self, machine: Machine, but: Collection[str]) -> None:
        """but: the groups in maintenance that it owns up to."""
        active = [name for name, service in machine.services.items() if service.active and name not in but]
        if active:
            raise Violation("clean-leave", f"{machine.name} leaves cleanly, and runs {', '.join(active)}")
        self._left[machine.name] = self._engine.now

    # -- votes, epochs, records ---------------------------------------------------------------------------------

    def touches(self, process: Process, group: str) -> None:
        self.maintenance.touches(process, group)

    def sends(self, process: Process, to: str, body: Body) -> None:
        """The process sends this now."""
        name = process.name
        if isinstance(body, Heartbeat):
            if body.coordinator == name:
                self.votes.coordinates(name, body.epoch)
                self.votes.takes_as_decided(process)
            if body.stored > process.disk.durable.state.stamp:
                raise Violation("stored", f"{name} says to have stored {body.stored}, which is not on its disk")
        elif isinstance(body, VoteReply):
            if body.granted:
                self.votes.votes_for(name, body.epoch, to)
        elif isinstance(body, Report) and body.probed:
            for found in body.groups:
                if found.state is GroupState.STOPPED:
                    self._said_stopped_at[name, found.group, body.epoch] = self._engine.now
        elif isinstance(body, Farewell):
            self._leaves(self._machines[name], {*body.untold} & {*process.node.leaving.left_running})

    def member_since(self, machine: Machine) -> float:
        """When a coordinator admitted it last."""
        return max((self._members[life] for life in machine.lives if life in self._members), default=NEVER)

    def surely_off_at(self, node: str) -> float:
        """When it was last known to be off, or to have left."""
        return max(self._read_off[node], self._left[node], self._acknowledged[node])

    def persisted(self, process: Process, record: Record) -> None:
        if isinstance(record, VoteRecord) and record.candidate == process.name:
            self.votes.votes_for(process.name, record.epoch, record.candidate)
        elif isinstance(record, StandbyRecord):
            self.consent.standby(process.name, record.standby)
        elif isinstance(record, StateRecord):
            self.stores(process.name, record.state)
            self.maintenance.state_stored()
        if isinstance(record, StateRecord) and record.state.config.version:
            config = record.state.config
            if config.version not in self.configs and config.added:
                self._is_added(self._machines[config.added])
            other = self.configs.setdefault(config.version, config.digest)
            if other != config.digest:
                text = f"{other} and {config.digest} are both committed as configuration {config.version}"
                raise Violation("configuration", text)

    def stores(self, name: str, state: ClusterState) -> None:
        """It is on the disk of the machine that has this node's place."""
        for entry in state.roster:
            if entry.standing is Standing.MEMBER:
                self._members.setdefault(entry.incarnation, self._engine.now)
        self.votes.stores(name, state)

    def _is_added(self, machine: Machine) -> None:
        """A node belongs to the cluster from now on; it counts as gone, so nothing of a group may be active there."""
        active = [name for name, service in machine.services.items() if service.active]
        if active:
            raise Violation("added", f"{machine.name} is added as a node that is gone, and runs {', '.join(active)}")
        self._left[machine.name] = self._engine.now

    @property
    def config(self) -> str:
        """The digest of the configuration that everybody must come to run."""
        return self.configs[max(self.configs)]

    def announces(self, process: Process, announce: Announce) -> None:
        if announce.kind is Kind.VIEW:
            self.consent.view(process.name, frozenset(announce.facts["members"].split()))
        elif announce.kind is Kind.NODE_DEAD:
            self.consent.lost(announce.node)
        if announce.kind is Kind.NODE_DOUBLE and announce.node not in self.ambiguous:
            raise Violation("double", f"{process.name} says {announce.text!r}, and only one machine ever did")
        if announce.kind is Kind.SPLIT_BRAIN and not announce.group and announce.node not in self._liars:
            raise Violation("split-brain", f"{process.name} says {announce.text!r}, and no device lied")
        if announce.kind is Kind.SPLIT_BRAIN and announce.group and len(self._active[announce.group]) < 2:
            raise Violation("split-brain", f"{process.name} says {announce.text!r}, and that is not so")
        if announce.kind is Kind.COORDINATOR and announce.node == process.name:
            self.votes.is_elected(process, int(announce.facts["epoch"]))

    def fences(self, process: Process, order: Fence) -> None:
        name = process.name
        intent = next((fence for fence in process.disk.durable.fences if fence.fence == order.fence), None)
        if intent is None:
            raise Violation("fence-intent", f"{name} fences {order.node} without a record of it on its disk")
        if self.consent.missing_for_fencing(order.node):
            raise Violation("human", f"{name} fences {order.node}, and no human said that it shall be")
        if self.votes.elected.get(intent.epoch) != name:
            text = f"{name} fences {order.node} in epoch {intent.epoch}, and was not elected in it"
            raise Violation("fence-quorum", text)
