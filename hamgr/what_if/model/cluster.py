"""The user's whole cluster: brought into its present state, struck, and run until nothing more can happen."""

from __future__ import annotations

import dataclasses
import math
import operator
from collections.abc import Iterator

from hamgr.core.effects import AskArbiter, Fence, Reply, Send
from hamgr.core.events import OperatorAsked, PacketReceived, Verb
from hamgr.core.messages import Heartbeat, Packet
from hamgr.faults.damage import Damage
from hamgr.faults.outcome import Times
from hamgr.faults.topology import Topology
from hamgr.sim.arbiters.disk import DiskArbitration
from hamgr.sim.arbiters.host import WHO, Arbitration, Kept
from hamgr.sim.machines.machine import Machine, Outward
from hamgr.sim.machines.process import Process
from hamgr.what_if.model import deadlines
from hamgr.what_if.model.fencing import Fencing
from hamgr.what_if.model.hardware import ARBITER
from hamgr.what_if.model.pace import CATCHING_UP
from hamgr.what_if.model.server import FOREVER, Server
from hamgr.what_if.model.surroundings import LATENCY, Surroundings

MOST_BEATS = 1000
"""Heartbeats that a run really exchanges before it is given up: a cluster may never come to rest."""

LOST_ELECTIONS = 2
"""When each node could have lost so many in a row, and nothing else has happened, they all will be lost."""

_GIST = operator.attrgetter(
    *(one.name for one in dataclasses.fields(Heartbeat) if one.name not in ("sent_us", "echoes"))
)

GUARD: deadlines.Renewable = ("guard",)


class Cluster:
    """All daemons beat at the whole multiples of the keepalive. The run looks at them halfway between two."""

    def __init__(self, topology: Topology, times: Times) -> None:
        self.around = around = Surroundings(topology, times)
        self.spec = spec = topology.config.spec
        self.engine = around.engine
        self.servers = {name: Server(around, name, self._carry, self._ended) for name in spec.names}
        self.fencing = Fencing(around, self.servers)
        self.arbiter: Arbitration | DiskArbitration | None = None
        if (arbiter := topology.config.arbiter) is not None and arbiter.disks:
            self.arbiter = DiskArbitration(around, self.servers, lambda *_answer: None, spec.names)
        elif arbiter is not None:
            self.arbiter = Arbitration(around, self.servers, lambda *_answer: None, Kept(), WHO)
            self.arbiter.nodes.update(spec.names)
        self._said: dict[tuple[str, str, type], object] = {}
        self._renewable: dict[str, dict[deadlines.Renewable, float]] = {}
        self._claims_from = 0.0
        self._electorate = spec.electorate
        # Real nodes never notice a death at the very same moment. These would, and would split their votes.
        most = spec.timing.keepalive / 3
        self._lateness = {name: min(most, LATENCY * (1 + 1.5 * rank)) for rank, name in enumerate(spec.names)}

    # -- between the machines -----------------------------------------------------------------------------------

    def _carry(self, machine: Machine, process: Process, effect: Outward) -> None:
        hardware = self.around.hardware
        match effect:
            case Send(to, to_incarnation, body, number) if not process.muted:
                is_news = self._is_news(machine.name, effect)
                self.engine.stirred |= is_news
                if self.servers[to].process is not None and (links := hardware.links_between(machine.name, to)):
                    packet = Packet(machine.name, process.incarnation, to, to_incarnation, body, number)
                    delay = LATENCY if is_news else self._lateness[to]
                    self.engine.after(delay, self._arrives, links, packet, is_news or not self.around.takes_shortcuts)
            # After a leap the arbiter first hears those who claim nothing. Else it would take them for dead.
            case AskArbiter(report) if not process.muted and not (report.claim and self.engine.now < self._claims_from):
                if ARBITER not in hardware.used and (report.claim or not self._is_quorum(report.alive)):
                    hardware.needs_arbiter()
                if isinstance(self.arbiter, DiskArbitration):
                    self.arbiter.report(machine, process, report)
                elif self.arbiter is not None and hardware.reaches_arbiter(machine.name):
                    self.arbiter.report(process, report)
            case Fence():
                self.fencing.fence(process, effect)
            case Reply(_request, False, text):
                self.around.record.tell("refused", f"the command is refused: {text}", machine.name)

    def _is_quorum(self, nodes: tuple[str, ...]) -> bool:
        """Surely, and without the arbiter."""
        voting = set(nodes) - self.around.hardware.damage.disks_full
        return self.spec.last_man_standing is None and self._electorate.is_quorum(voting)

    def _is_news(self, sender: str, send: Send) -> bool:
        """It says something else than the last message of its kind."""
        body, key = send.body, (sender, send.to, type(send.body))
        gist = (_GIST(body), send.to_incarnation) if isinstance(body, Heartbeat) else body
        before, self._said[key] = self._said.get(key), gist
        return before != gist

    def _arrives(self, links: tuple[str, ...], packet: Packet, is_news: bool) -> None:
        daemon, body = self.servers[packet.to].speaker, packet.body
        if daemon is None or packet.to_incarnation not in (0, daemon.incarnation):
            return
        if (
            is_news
            or not isinstance(body, Heartbeat)
            or not daemon.node.hears_again(daemon.local_now(), links, packet.sender, packet.incarnation, body)
        ):
            for link in links:
                daemon.post(PacketReceived(link, packet))

    def _ended(self, process: Process) -> None:
        if self.arbiter is not None:
            self.arbiter.process_ended(process)

    def ask(self, at: str, verb: Verb, node: str = "", group: str = "") -> None:
        """An operator's request."""
        if (daemon := self.servers[at].process) is not None:
            daemon.post(OperatorAsked(next(daemon.requests), verb, node, group, "you"))

    # -- the faults ---------------------------------------------------------------------------------------------

    def strike(self, damage: Damage) -> None:
        """Right after the next heartbeat."""
        around, keepalive = self.around, self.spec.timing.keepalive
        self.engine.run_until(math.ceil(self.engine.now / keepalive) * keepalive + min(keepalive / 4, 10 * LATENCY))
        around.struck = self.engine.stirred = True
        around.record.begin()
        around.hardware.suffer(damage)
        for name, server in self.servers.items():
            if name in damage.nodes_off:
                server.power_off("")
            elif name in damage.daemons_dead:
                server.kill()
        self.part_from_arbiter()
        for name, server in self.servers.items():
            for group in server.groups.values():
                group.strike()
            server.notice_cables()
            if name in damage.standby:
                self.ask(name, Verb.STANDBY, name)

    def part_from_arbiter(self) -> None:
        """As the damage says."""
        hardware = self.around.hardware
        if self.arbiter is not None and hardware.damage.arbiter_down:
            self.arbiter.crash()
        if isinstance(self.arbiter, DiskArbitration):
            for name in sorted(hardware.damage.disks_lost):
                self.arbiter.cut(name)

    # -- time ---------------------------------------------------------------------------------------------------

    def settle(self, most_beats: int = MOST_BEATS) -> bool:
        """Run until nothing more can change. False if that does not come."""
        for _ in range(most_beats):
            self.beat()
            renewed = self._renewed()
            stirred, self.engine.stirred = self.engine.stirred, False
            if stirred and not self._elects_in_vain:
                continue
            ahead = [(time, awaited) for time, awaited in self._ahead(renewed) if self._is_ahead(time)]
            if not any(awaited for _, awaited in ahead):
                return True
            if self.around.takes_shortcuts:
                self._leap(min(ahead)[0], renewed)
        return False

    @property
    def _elects_in_vain(self) -> bool:
        return self.around.record.elections > LOST_ELECTIONS * len(self.servers)

    def beat(self) -> None:
        """Run over the next heartbeat."""
        keepalive = self.spec.timing.keepalive
        until = (math.floor(self.engine.now / keepalive + 0.75) + 0.5) * keepalive
        for server in self.servers.values():
            server.wake_guard(until)
        self.engine.run_until(until)

    def _is_ahead(self, time: float) -> bool:
        """A node finds some deadlines only with the first heartbeat after them."""
        return self.engine.now - self.spec.timing.keepalive / 2 <= time < FOREVER

    def _renewed(self) -> set[tuple[str, deadlines.Renewable]]:
        """The deadlines that the last heartbeat has put off."""
        before, self._renewable = self._renewable, {}
        for name, server in self.servers.items():
            found = self._renewable[name] = {GUARD: server.guard_due}
            if (daemon := server.speaker) is not None:
                found |= {key: server.clock.true(time) for key, time in deadlines.renewable(daemon.node).items()}
        return {
            (name, key)
            for name, found in self._renewable.items()
            for key, time in found.items()
            if time > before.get(name, {}).get(key, FOREVER)
        }

    def _ahead(self, renewed: set[tuple[str, deadlines.Renewable]]) -> Iterator[tuple[float, bool]]:
        """Each time at which something may happen, and whether that can still change the outcome."""
        record = self.around.record
        yield from self.engine.appointments()
        daemons = [server.speaker for server in self.servers.values() if server.speaker is not None]
        claims = any(daemon.node.election.claim is not None for daemon in daemons)
        some_down = not all(record.serves(group.name) for group in self.spec.groups if group.enabled)
        for name, server in self.servers.items():
            yield from ((time, True) for key, time in self._renewable[name].items() if (name, key) not in renewed)
            yield server.boots_at, some_down
            yield server.silent_since + self.spec.timing.deadtime, claims  # the arbiter waits so long
            if (daemon := server.speaker) is None:
                continue
            true = server.clock.true
            yield from ((true(time), True) for time in deadlines.fixed(daemon.node))
            if not self._elects_in_vain:
                yield from ((true(time), True) for time in deadlines.elections(daemon.node))
            for victim, time in deadlines.fencings(daemon.node):
                if not self.fencing.is_futile(daemon, victim):
                    yield true(time), True
            for group, time in deadlines.retries(daemon.node):
                yield true(time), not record.serves(group) and server.groups[group].can_start()

    def _leap(self, deadline: float, renewed: set[tuple[str, deadlines.Renewable]]) -> None:
        keepalive = self.spec.timing.keepalive
        # What happens at the deadline must meet nodes that have judged one heartbeat since.
        beats = math.floor((deadline - LATENCY / 2 - self.engine.now) / keepalive + 0.5) - CATCHING_UP - 1
        if beats < 0:
            return
        seconds = beats * keepalive
        self.engine.leap(seconds)
        self._claims_from = self.engine.now + keepalive
        for name, server in self.servers.items():
            if (name, GUARD) in renewed:
                server.guarded_until += seconds + CATCHING_UP * keepalive
            if (daemon := server.speaker) is not None:
                daemon.node.leap(beats)
                if (name, deadlines.LEASE) in renewed:
                    daemon.node.leases.until += seconds + CATCHING_UP * keepalive
        self.engine.run_until(self.engine.now + CATCHING_UP * keepalive)
