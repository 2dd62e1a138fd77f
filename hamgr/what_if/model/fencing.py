"""The user's fence devices, tried as `hamgr.fencing.runner` tries them, and judged by the same functions."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.config.tables import fabric_fence
from hamgr.core.effects import Fence
from hamgr.core.events import FenceFinished, FenceOutcome
from hamgr.faults import agents
from hamgr.faults.topology import DeviceKind
from hamgr.fencing.level import judge_level, turns
from hamgr.fencing.verdict import Evidence, Judgement, Order, Reading, judge
from hamgr.sim.machines.process import Process
from hamgr.what_if.model.server import Server
from hamgr.what_if.model.surroundings import Surroundings

FIRST_PAUSE, LONGEST_PAUSE = 0.05, 1.0
"""Seconds between two attempts, as in `hamgr.fencing.orders`."""


@dataclass(slots=True)
class _Level:
    shooter: Process
    order: Fence
    devices: tuple[FenceDeviceConfig, ...]
    turns: list[list[FenceDeviceConfig]]
    found: dict[str, Judgement] = field(default_factory=dict)


class Fencing:
    def __init__(self, around: Surroundings, servers: Mapping[str, Server]) -> None:
        self._around = around
        self._servers = servers
        self._failed: dict[tuple[Process, str], set[int]] = {}
        self._switched: set[tuple[str, int]] = set()
        """(device, boot of its node): it has taken that life's power."""

    def is_futile(self, shooter: Process, victim: str) -> bool:
        """Each level has failed for this daemon, and would again. No run waits for more, and a leap puts them off."""
        return len(self._failed.get((shooter, victim), ())) >= self._around.config.spec.node(victim).fence_levels

    def fence(self, shooter: Process, order: Fence) -> None:
        devices = self._around.config.devices(order.node, order.level)
        self._next_turn(_Level(shooter, order, devices, turns(devices)))

    def _next_turn(self, level: _Level) -> None:
        if not level.shooter.alive:
            return
        if level.turns and all(one.lets_go_on for one in level.found.values()):
            results = {device.name: self._order_off(level.shooter.name, device) for device in level.turns.pop(0)}
            level.found |= {name: judge(evidence) for name, (_, evidence) in results.items()}
            took = max(seconds for seconds, _ in results.values())
            engine = self._around.engine
            later = engine.after if self.is_futile(level.shooter, level.order.node) else engine.appoint
            later(took, self._next_turn, level)
            return
        judged = judge_level(level.order.node, level.devices, level.found)
        confirmed = judged.outcome is FenceOutcome.CONFIRMED
        if confirmed and (wait := fabric_fence.outlives(self._around.config, level.devices)):
            self._around.engine.appoint(wait, self._ends, level, judged)
        else:
            self._ends(level, judged)

    def _ends(self, level: _Level, judged: Judgement) -> None:
        order, around = level.order, self._around
        if not level.shooter.alive:
            return
        if judged.outcome is FenceOutcome.CONFIRMED:
            around.record.fenced.add(order.node)
            if around.config.fence_reboots and not self._servers[order.node].powered:
                self._servers[order.node].restart()
        else:
            self._failed.setdefault((level.shooter, order.node), set()).add(order.level)
        level.shooter.post(FenceFinished(order.fence, order.node, judged.outcome, judged.reason))

    def _order_off(self, shooter: str, device: FenceDeviceConfig) -> tuple[float, Evidence]:
        """The seconds of all attempts together, and what the last one shows."""
        agent, victim = known_agents.name(device), self._servers[device.node]
        takes = self._around.times.fence[device.name]
        if why := self._hindrance(shooter, device):
            return _all_attempts(device, agents.gives_up_after(device)), Evidence(Order.REFUSED, said=why)
        if agent in known_agents.SWITCHES_NOTHING:
            return takes, Evidence(Order.DONE, Reading.NOTHING)
        if (device.name, victim.boots) in self._switched:
            takes = min(takes, device.timeout)
        elif agent not in agents.LIARS:
            self._around.engine.appoint(takes * agents.SWITCHED, self._takes_effect, device, victim.boots)
        takes = agents.takes(device, takes)
        if device.timeout_given and takes > device.attempts * device.timeout:
            said = f"killed after {device.timeout:g} s without an answer"
            return _all_attempts(device, device.timeout), Evidence(Order.INTERRUPTED, said=said)
        return takes, Evidence(Order.DONE, Reading.OFF)

    def _hindrance(self, shooter: str, device: FenceDeviceConfig) -> str:
        """Why the device can't confirm anything to this node; "" if it can."""
        hardware, agent = self._around.hardware, known_agents.name(device)
        place = self._around.topology.devices[device.name]
        if place.kind is DeviceKind.HUMAN:
            return "nobody has confirmed it"
        if place.kind is DeviceKind.REFUSED:
            return "hamgr refuses its plug-in"
        if not hardware.reaches_device(shooter, device.name):
            return "it does not answer"
        if agent in agents.DISK_AGENTS and not hardware.has_disk(shooter):
            return f"{shooter} has lost the disk"
        if place.kind is DeviceKind.ASKS_VICTIM:
            wired = hardware.is_wired(device.node, place)
            hears = hardware.has_disk(device.node) if agent in agents.DISK_AGENTS else wired
            if not hears or not self._servers[device.node].powered:
                return f"{device.node} does not answer"
        return ""

    def _takes_effect(self, device: FenceDeviceConfig, boot: int) -> None:
        around, victim = self._around, self._servers[device.node]
        self._switched.add((device.name, boot))
        if not victim.powered or victim.boots != boot:
            return
        if fabric_fence.shuts_out_only(device):
            around.record.tell("off", f"{device.name} shuts {device.node} out of its disks", device.node)
            around.engine.appoint(device.unfence_check or fabric_fence.UNFENCE_CHECK, victim.shut_out)
        elif known_agents.name(device) in agents.RESETS:
            around.record.tell("off", f"{device.name} resets {device.node}", device.node)
            victim.restart()
        else:
            around.record.tell("off", f"{device.name} switches {device.node} off", device.node)
            victim.power_off("fenced")


def _all_attempts(device: FenceDeviceConfig, each: float) -> float:
    pauses = (min(LONGEST_PAUSE, FIRST_PAUSE * 2.0**number) for number in range(device.attempts - 1))
    return device.attempts * each + sum(pauses)
