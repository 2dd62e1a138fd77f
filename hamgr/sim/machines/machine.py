"""One machine: its power, clock, disk, watchdog and groups, and the daemon that lives on it for a while."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Protocol

from hamgr.core.cluster import ClusterSpec
from hamgr.core.effects import (
    Announce,
    AppliedRecord,
    AskArbiter,
    BringConfig,
    Effect,
    Exit,
    FeedWatchdog,
    Fence,
    Probe,
    Record,
    Reply,
    SelfFence,
    Send,
    StartGroup,
    StopGroup,
)
from hamgr.core.events import (
    FailbackClosed,
    GuardChanged,
    HealthChanged,
    LinkChanged,
    ShutOut,
    Tick,
)
from hamgr.core.messages import Body
from hamgr.core.node import Node
from hamgr.sim.engine import Clock
from hamgr.sim.machines.disk import Disk
from hamgr.sim.machines.guard import Guard
from hamgr.sim.machines.process import Process
from hamgr.sim.machines.services import Service
from hamgr.sim.universe import Universe

RESTART = 2.0
"""Seconds after which the init system tries again to start a daemon that could not start."""

RELOAD = (0.3, 1.2)
"""Seconds that a daemon needs to start anew."""

FIRST = f"{0:016x}"
"""The digest of the file that every machine begins with."""

UNEDITED = -1.0

Outward = Send | AskArbiter | BringConfig | Fence | Reply
"""The effects that reach beyond the machine."""


class Observer(Protocol):
    """Is told what happens on a machine, and raises when it breaks a promise (`hamgr.sim.checks`)."""

    def sends(self, process: Process, to: str, body: Body) -> None: ...
    def announces(self, process: Process, announce: Announce) -> None: ...
    def fences(self, process: Process, order: Fence) -> None: ...
    def persisted(self, process: Process, record: Record) -> None: ...
    def touches(self, process: Process, group: str) -> None: ...
    def exits(self, process: Process) -> None: ...
    def group_starts(self, machine: Machine, group: str) -> None: ...
    def activated(self, machine: Machine, group: str) -> None: ...
    def deactivated(self, machine: Machine, group: str) -> None: ...


class Machine:
    """specs: the cluster that each configuration file describes, by its digest. carry: takes what leaves the machine.
    ended: hears that a daemon is gone."""

    def __init__(
        self,
        universe: Universe,
        name: str,
        number: int,
        specs: Mapping[str, ClusterSpec],
        observer: Observer,
        carry: Callable[[Machine, Process, Outward], None],
        ended: Callable[[Process], None],
    ) -> None:
        self._universe = universe
        self._rng = universe.rng("machine")
        self._specs = specs
        self.observer = observer
        self._carry = carry
        self._ended = ended
        self.name = name
        self.label = name
        """What it is called in the story."""
        self.number = number
        """The fingerprint of its hardware."""
        self.deaf = False
        """It is a copy with an address of its own: nothing comes to it that is sent to the original."""
        self.lives: set[int] = set()
        """Those of its daemons."""
        self.disk = Disk(universe.conditions, universe.rng("disk"))
        self.file = FIRST
        """The digest of its configuration file."""
        self.watchdog_by_hand: float | None = UNEDITED
        """What somebody wrote into that file as the time-out of its own watchdog; the next daemon reads it."""
        self.services = {
            group.name: Service(universe, group, lambda: self.process, self._service_changed)
            for group in specs[FIRST].groups
        }
        self.process: Process | None = None
        self.powered = False
        self.held_off = False
        """An operator confirmed that it is off, and sees to it that it stays off until the answer came."""
        self.clock = Clock(0.0, 0.0, 1.0)
        self.boots = 0
        self.wall_offset = 0.0
        """Seconds by which somebody set the clock that shows the time of day, which is for people alone."""
        self._guard = Guard(universe.engine, specs[FIRST].node(name).watchdog_timeout, self._reset)
        self._health = 0
        self._closed: frozenset[str] = frozenset()
        self._links_down: dict[str, None] = {}
        self.lease_ended = float("-inf")
        """When the last lease of its past lives ended or would have ended, in true time."""

    @property
    def spec(self) -> ClusterSpec:
        """The cluster as its file has it."""
        spec = self._specs[self.file]
        if self.watchdog_by_hand is UNEDITED or self.name not in spec.names:
            return spec
        edited = [
            replace(node, watchdog_timeout=self.watchdog_by_hand) if node.name == self.name else node
            for node in spec.nodes
        ]
        return replace(spec, nodes=tuple(edited))

    @property
    def is_known(self) -> bool:
        """The cluster state on its own disk names it as a member, on this hardware."""
        return any((one.node, one.machine) == (self.name, self.number) for one in self.disk.durable.state.roster)

    def put_in_place(self) -> None:
        """What a daemon does first: a committed configuration that is not in the file yet is put there."""
        pending = self.disk.durable.pending
        if pending is not None:
            self._universe.tell(self.label, f"has configuration {pending.version} in its file")
            self.file = pending.digest
            self.disk.durable = self.disk.durable.apply(AppliedRecord(pending.version))

    def become_copy(self, original: Machine, alike: bool, deaf: bool) -> None:
        """It gets the disk of the original. alike: nobody can tell its hardware from the original's."""
        self.label = f"{original.name}'"
        self.deaf = deaf
        if alike:
            self.number = original.number
        self.disk.take_from(original.disk)
        self.file = original.file

    def time_of_day(self) -> float:
        return self._universe.engine.now + self.wall_offset

    def local_now(self) -> float:
        return self.clock.local(self._universe.engine.now)

    @property
    def running(self) -> bool:
        return self.process is not None and not self.process.paused

    def power_on(self) -> None:
        if self.powered or self.held_off:
            return
        rng = self._rng
        drift = self._universe.conditions.drift
        reading = rng.uniform(5.0, 50.0) if drift else 10.0
        self.clock = Clock(self._universe.engine.now, reading, 1.0 + rng.uniform(-drift, drift))
        self.powered = True
        self.boots += 1
        self._guard.disarm()
        self._universe.tell(self.label, "power on")

    def power_off(self, why: str) -> None:
        if not self.powered:
            return
        self._universe.tell(self.label, f"power off: {why}")
        self.kill()
        self.powered = False
        self._guard.disarm()
        for service in self.services.values():
            service.power_lost()

    def repower(self) -> None:
        """Somebody, or the fence device itself, powers it on again after a while."""
        span = self._universe.conditions.repower
        if span is not None:
            self._universe.engine.after(self._rng.uniform(*span), self.boot)

    def boot(self) -> None:
        if self.powered or self.held_off:
            return
        self.power_on()
        self.start_daemon_in(self._rng.uniform(*self._universe.conditions.boot))

    def start_daemon_in(self, delay: float) -> None:
        """Its init system starts the daemon, again and again until it starts."""
        self._universe.engine.after(delay, self._try_daemon, self.boots)

    def _try_daemon(self, boot: int) -> None:
        if self.boots == boot and self.powered and self.process is None and not self.start_daemon():
            self.start_daemon_in(RESTART)

    def start_daemon(self) -> bool:
        """Start the daemon; False if there is one, or it can't be started now (no power, no room for its lock)."""
        if not self.powered or self.process is not None or self.disk.full:
            return False
        self.put_in_place()
        if self.name not in self.spec.names:
            return False
        process = self.process = self._new_process()
        self._guard.daemon_starts(process.node.spec.node(self.name).watchdog_timeout)
        process.note(f"the daemon starts, life {process.incarnation:x}")
        if self._health:
            process.post(HealthChanged(self._health))
        if self._guard.trouble:
            process.post(GuardChanged(self._guard.trouble))
        if self._closed:
            process.post(FailbackClosed(self._closed))
        for link in self._links_down:
            process.post(LinkChanged(link, False, "it has no carrier"))
        process.post(Tick())
        return True

    def _new_process(self) -> Process:
        incarnation = self.disk.next_incarnation()
        self.lives.add(incarnation)
        begun = frozenset(name for name, service in self.services.items() if service.begun)
        node = Node(
            self.spec, self.name, incarnation, self.disk.durable, self.local_now(), self.file, self.number, begun
        )
        return Process(
            self._universe, node, self.label, self.disk, self.clock, self.time_of_day, self._do, self.observer.persisted
        )

    def set_health(self, score: int) -> None:
        """What the pinger finds from now on."""
        self._health = score
        if self.process is not None:
            self.process.post(HealthChanged(score, "some ping targets answer"))

    def set_failback(self, group: str, is_open: bool) -> None:
        self._closed = self._closed - {group} if is_open else self._closed | {group}
        if self.process is not None:
            self.process.post(FailbackClosed(self._closed))

    def set_link(self, link: str, up: bool) -> None:
        """What the kernel says of a link from now on."""
        if up:
            self._links_down.pop(link, None)
        else:
            self._links_down[link] = None
        if self.process is not None:
            self.process.post(LinkChanged(link, up, "it has its carrier" if up else "it has no carrier"))

    def kill(self) -> None:
        """kill -9: the daemon is gone, its groups stay as they are."""
        process = self.process
        if process is None:
            return
        process.torn_write()
        self._forget_process(process)
        self._universe.note(self.label, "the daemon is dead")

    def _forget_process(self, process: Process) -> None:
        self.lease_ended = max(self.lease_ended, self.lease_end())
        self.process = None
        process.alive = False
        self._ended(process)

    def lease_end(self) -> float:
        """The end of the last lease that this machine ever held, in true time."""
        process = self.process
        if process is None or process.node.leases.until <= process.born:
            return self.lease_ended
        return max(self.lease_ended, self.clock.true(process.node.leases.until))

    def pause(self, duration: float) -> None:
        process = self.process
        if process is not None and not process.paused:
            process.paused = True
            self._universe.note(self.label, f"paused for {duration:g} s")
            self._universe.engine.after(duration, self._resume, process)

    def freeze(self, duration: float) -> None:
        """As a pause, but the machine's own clock stands still meanwhile: nothing tells the daemon of it."""
        if self.running:
            self.clock.stand_still(self._universe.engine.now, duration)
            self.pause(duration)

    def _resume(self, process: Process) -> None:
        if process.alive and process.paused:
            process.note("goes on")
            process.resume()

    @property
    def hold_time(self) -> float | None:
        """Seconds from the end of its lease until its watchdog has reset it; None when it has none."""
        spec = self.process.node.spec if self.process is not None else self.spec
        if self._guard.timeout is None:
            return None
        return sum(group.stop_timeout for group in spec.groups) + self._guard.timeout

    def set_guard(self, there: bool) -> None:
        """The guard dies and can't be started again, or comes back."""
        if there == self._guard.alive:
            return
        self._guard.set_alive(there, self.clock)
        if self.process is not None and not self._guard.foreign:
            self.process.post(GuardChanged(self._guard.trouble))

    def shut_out(self) -> None:
        if self.process is not None:
            self.process.post(ShutOut("its key on the disk is gone"))

    def _reset(self) -> None:
        self._universe.trace.counts["watchdog-reset"] += 1
        self.power_off("its watchdog was not fed")
        self.repower()

    # -- what its daemon wants ----------------------------------------------------------------------------------

    def _do(self, process: Process, effect: Effect) -> None:
        match effect:
            case Send() | AskArbiter() | BringConfig() | Fence() | Reply():
                self._carry(self, process, effect)
            case Announce():
                self.observer.announces(process, effect)
                self._universe.trace.announce(self._universe.engine.now, self.time_of_day(), self.label, effect)
            case StartGroup(group):
                process.note(f"start of {group} begins")
                self.observer.touches(process, group)
                self.observer.group_starts(self, group)
                self.services[group].start(process)
            case StopGroup(group):
                process.note(f"stop of {group} begins")
                self.observer.touches(process, group)
                self.services[group].stop(process)
            case Probe(group):
                self.services[group].probe(process)
            case SelfFence():
                process.tell("is silent from now on")
                process.muted = True
                self._guard.feed(self.local_now(), self.clock)
            case FeedWatchdog(until):
                self._guard.feed(until, self.clock)
            case Exit():
                self._exit(process, effect)
            case _:
                raise AssertionError(f"no such effect: {effect!r}")

    def _exit(self, process: Process, end: Exit) -> None:
        process.tell(f"the daemon ends: {end.reason}")
        self.observer.exits(process)
        if not self._guard.foreign:
            self._guard.disarm()
        self._forget_process(process)
        if end.restart:
            self.start_daemon_in(self._rng.uniform(*RELOAD))

    def _service_changed(self, group: str) -> None:
        if self.services[group].active:
            self.observer.activated(self, group)
        else:
            self.observer.deactivated(self, group)
