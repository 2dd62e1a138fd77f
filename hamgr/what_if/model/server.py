"""One of the user's machines: its daemon, its groups, its health, and the guard that outlives the daemon."""

from __future__ import annotations

from collections.abc import Callable

from hamgr.config.model import SelfFence as GuardAction
from hamgr.core.effects import Announce, Effect, FeedWatchdog, Probe, Record, SelfFence, StartGroup, StopGroup
from hamgr.core.events import ArbiterAnswered, Event, HealthChanged
from hamgr.core.placing.placement import candidates_of
from hamgr.sim.machines.disk import Disk
from hamgr.sim.machines.machine import FIRST, Machine, Outward
from hamgr.sim.machines.process import Process
from hamgr.what_if.model.pace import LeapingNode
from hamgr.what_if.model.stand_in import StandIn
from hamgr.what_if.model.surroundings import Surroundings
from hamgr.what_if.present import full_health

FOREVER = float("inf")


class Daemon(Process):
    """It is never late, and keeps no hash."""

    node: LeapingNode
    _universe: Surroundings

    def post(self, event: Event) -> None:
        if self.alive:
            self._step(event)

    def _step(self, event: Event) -> None:
        now, may_skip = self.local_now(), self._universe.takes_shortcuts
        if not (may_skip and isinstance(event, ArbiterAnswered) and self.node.is_answered_again(now, event.answer)):
            self._perform(self.node.step(now, event))


class _StateDirectory(Disk):
    def __init__(self, around: Surroundings, node: str) -> None:
        super().__init__(around.conditions, around.rng(f"disk of {node}"))
        self._around = around
        self._node = node

    def write(self, record: Record) -> str:
        if not self._around.hardware.can_write(self._node):
            return "no space left on device"
        self.durable = self.durable.apply(record)
        self._around.engine.stirred = True
        return ""

    def torn(self, record: Record) -> None:
        """The record is lost."""


class _Unobserved:
    """The simulator's checks know neither a guard nor a fence device that lies. Here the record tells of two owners."""

    def _nothing(self, *_told: object) -> None: ...

    sends = announces = fences = persisted = touches = exits = group_starts = activated = deactivated = _nothing


class Server(Machine):
    """guarded_until: when its guard acts. silent_since: when its daemon last stopped speaking. boots_at: when its
    daemon starts again. All in true time. lacks_health: points that it lacked before the faults."""

    process: Daemon | None

    def __init__(
        self,
        around: Surroundings,
        name: str,
        carry: Callable[[Machine, Process, Outward], None],
        ended: Callable[[Process], None],
    ) -> None:
        spec = around.config.spec
        super().__init__(around, name, spec.rank(name) + 1, {FIRST: spec}, _Unobserved(), carry, ended)
        self._around = around
        self.disk = _StateDirectory(around, name)
        self.groups = {one.name: StandIn(around, one, name, lambda: self.process) for one in around.config.groups}
        self.services = dict(self.groups)
        self.guarded_until = FOREVER
        self.silent_since = self.boots_at = -FOREVER
        self.lacks_health = 0
        self._guard_acted = False
        self._silent_pings: set[str] = set()

    @property
    def speaker(self) -> Daemon | None:
        """Its daemon, unless that has fenced itself."""
        return self.process if self.process is not None and not self.process.muted else None

    def _new_process(self) -> Process:
        life = self.disk.next_incarnation()
        begun = [name for name, group in self.groups.items() if group.begun]
        node = LeapingNode(self.spec, self.name, life, self.disk.durable, self.local_now(), FIRST, self.number, begun)
        told = (self.time_of_day, self._do, self.observer.persisted)
        return Daemon(self._around, node, self.name, self.disk, self.clock, *told)

    def _do(self, process: Process, effect: Effect) -> None:
        around = self._around
        match effect:
            case FeedWatchdog(until):
                self.guarded_until = self.clock.true(until)
            case Announce():
                around.engine.stirred = True
                around.record.announced(self.name, effect)
            case SelfFence():
                process.muted = True
                self.guarded_until = self.silent_since = around.engine.now
                self._guard_looks(self.boots)
            case StartGroup() | StopGroup() | Probe():
                around.engine.stirred = True
                super()._do(process, effect)
            case _:
                super()._do(process, effect)

    def kill(self) -> None:
        if self.speaker is not None:
            self.silent_since = self._around.engine.now
        super().kill()

    def power_off(self, why: str) -> None:
        super().power_off(why)
        self.guarded_until, self._guard_acted = FOREVER, False

    # -- the guard, as `hamgr.guard.process` --------------------------------------------------------------------

    @property
    def guard_due(self) -> float:
        """When the guard has something to do, unless it is fed before."""
        config = self._around.config
        acts = config.self_fence is not GuardAction.NONE or self.name in config.watchdogs
        return self.guarded_until if acts and not self._guard_acted else FOREVER

    def wake_guard(self, before: float) -> None:
        """If it is due before this time."""
        engine = self._around.engine
        if self.guard_due < before:
            engine.appoint(self.guard_due - engine.now, self._guard_looks, self.boots)

    def _guard_looks(self, boot: int) -> None:
        around = self._around
        if boot != self.boots or not self.powered or around.engine.now < self.guard_due - 1e-9:
            return
        self._guard_acted = True
        action, watchdog = around.config.self_fence, around.config.watchdogs.get(self.name)
        if action is GuardAction.REBOOT:
            around.record.tell("reset", f"the guard of {self.name} resets it", self.name)
            self.restart()
            return
        if action is GuardAction.STOP and any(group.active for group in self.groups.values()):
            around.record.tell("guard", f"the guard of {self.name} ends the groups there", self.name)
            for group in self.groups.values():
                group.ended_by_guard()
        if watchdog is not None:
            around.engine.appoint(watchdog.timeout, self._watchdog_bites, boot)

    def _watchdog_bites(self, boot: int) -> None:
        if boot == self.boots and self.powered:
            self._around.record.tell("reset", f"the watchdog of {self.name} resets it", self.name)
            self._around.record.fenced.add(self.name)
            self.restart()

    # -- coming back --------------------------------------------------------------------------------------------

    def restart(self) -> None:
        """It goes off, and boots. That happens once: a node that fails again and again stays away."""
        self.power_off("")
        around = self._around
        damage, keepalive = around.hardware.damage, around.config.spec.timing.keepalive
        if self.boots == 1 and self.name not in damage.nodes_off | damage.daemons_dead:
            assert around.times.boot is not None
            # All daemons beat at the same moments, so that the cluster can leap between two of them.
            at = (around.engine.now + around.times.boot) // keepalive * keepalive + keepalive
            around.engine.appoint(at - around.engine.now, self._comes_back, awaited=False)
            self.boots_at = at

    def _comes_back(self) -> None:
        if not self.powered:
            self._around.record.tell("boot", f"{self.name} has booted", self.name)
            self.power_on()
            self.start_daemon()

    # -- its network, as `hamgr.health.score` sees it -----------------------------------------------------------

    def notice_cables(self) -> None:
        around = self._around
        for link, network in around.topology.link_networks.items():
            is_on_it = any(one.name == link and self.name in one.nodes for one in around.config.links)
            if is_on_it and not around.hardware.has_cable(self.name, network):
                self.set_link(link, False)
        for ping in around.config.pings:
            if not around.hardware.answers(ping, self.name):
                # Its deadtime runs from its last answer.
                around.engine.appoint(ping.deadtime - ping.interval / 2, self._ping_is_lost, ping.name)
        self.judge_health()

    def _ping_is_lost(self, name: str) -> None:
        self._silent_pings.add(name)
        self.judge_health()

    def judge_health(self) -> None:
        """A dead cable counts once, however many addresses it hinders."""
        config, hardware = self._around.config, self._around.hardware
        mine = [one for one in config.spec.groups if one.enabled and self.name in candidates_of(config.spec, one)]
        dark = sorted({network for one in mine for network in hardware.dark_networks(one.name, self.name)})
        lost = sum(ping.weight for ping in config.pings if ping.name in self._silent_pings)
        score = full_health(config) - lost - len(dark) - self.lacks_health
        if score != self._health:
            self._health = score
            hindrances = [f"its cable to {network} has no carrier" for network in dark]
            detail = "; ".join([*hindrances, *(f"no answer from {name}" for name in sorted(self._silent_pings))])
            if self.process is not None:
                self.process.post(HealthChanged(score, detail, "; ".join(hindrances)))
