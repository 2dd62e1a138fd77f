"""The machines, cables and disks of a rehearsal: it builds them, breaks them and repairs them."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import shutil
import signal
import sys
from dataclasses import asdict
from functools import partial
from pathlib import Path

from hamgr.faults.damage import Damage
from hamgr.lab import shareddisk
from hamgr.lab.files import make_certificates
from hamgr.lab.namespaces import LabError, reap_others
from hamgr.lab.running import RunningMachine
from hamgr.lab.switch import Switch
from hamgr.lab.watchdog import StandInWatchdog
from hamgr.lab.wire import LaidWire
from hamgr.links.keyfile import write_key_file
from hamgr.rehearsal import places, sandbox
from hamgr.rehearsal.devices import FenceDevices
from hamgr.rehearsal.disks import Disks
from hamgr.rehearsal.machine import KILL_DAEMON, START_DAEMON, Boot
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.services import Services
from hamgr.state.store import initialise

BOOT_TIMEOUT, PREPARE_TIMEOUT = 60.0, 600.0
STATE_SIZE = "64m"
_FILLER = "filler"


class Stage:
    """layered: the directories that real services may change. changed: the loop's time when the power of a machine
    last came or went. Raises LabError."""

    def __init__(self, plan: Plan, disks: Disks, layered: list[str]) -> None:
        self._plan, self._disks, self._layered = plan, disks, layered
        self._loop = asyncio.get_running_loop()
        self._machines = plan.wiring.machines
        self._nodes = {machine: node for node, machine in self._machines.items()}
        self._on: dict[str, RunningMachine] = {}
        self._damage = Damage()
        self._watchdogs: dict[str, StandInWatchdog] = {}
        self._boots: dict[str, asyncio.TimerHandle] = {}
        self.changed = 0.0
        self._write_files()
        self._switch = Switch(list(plan.wiring.bridges.values()), plan.wiring.own)
        self._wires = {link: self._lay(link, baud) for link, baud in plan.wires.items()}
        self.devices = FenceDevices(plan, self._switch_off, self._boot_later)
        self.services = Services(plan, lambda node: self.first_processes().get(node, 0))
        for node in plan.spec.nodes:
            self._fit(node.name, node.watchdog_timeout)
        disks.make_file_systems()
        if plan.prepare:
            self._prepare()

    def first_processes(self) -> dict[str, int]:
        """Of the nodes that are on."""
        return {node: self._on[machine].pid for node, machine in self._machines.items() if machine in self._on}

    def has_daemon(self, node: str) -> bool:
        return (self._home(node) / places.DAEMON_PID).exists()

    def socket(self, node: str) -> Path:
        return self._home(node) / places.SOCKET

    def switch_all_off(self) -> None:
        self.devices.drop_orders()
        for machine in list(self._on):
            self._power_off(machine)

    def boot_new_cluster(self) -> None:
        """When all is off. Nothing is left of the cluster before, except what real services have stored."""
        self._mend()
        for machine in self._plan.wiring.ports:
            _empty(places.home(machine) / places.STATE)
        self._disks.initialise()
        for node in self._plan.spec.names:
            initialise(self._home(node) / places.STATE, self._plan.spec.name, node)
        self.switch_all_on()

    def strike(self, damage: Damage) -> None:
        """All but services and orders. What could help goes first, since all is meant to fail at one moment."""
        self._damage = damage
        self.devices.suffer(damage)
        for node in damage.disks_full:
            _fill(self._home(node) / places.STATE)
        self._disks.cut({node: self.first_processes().get(node) for node in damage.disks_lost}, damage.arbiter_down)
        for group in self._plan.on_shared_disk:
            for stand_in in self._plan.casts[group].on_disk:
                for node in damage.disks_lost:
                    self.services.lose_disk(stand_in, node)
        for node, network in damage.cables:
            self._switch.darken(self._plan.wiring.cables(node, network))
            if network in self._wires:
                self._wires[network].order("cut")
        for node in damage.daemons_dead:
            self._signal(self._machines[node], KILL_DAEMON)
        for machine in [*[places.ARBITER] * damage.arbiter_down, *map(self._machines.__getitem__, damage.nodes_off)]:
            self._power_off(machine)

    def repair(self) -> None:
        self._mend()
        self.switch_all_on()

    def switch_all_on(self) -> None:
        """Every machine and every daemon that is off."""
        for machine in self._on:
            self._signal(machine, START_DAEMON)
        # Nodes that boot together hear one another within `initdead`.
        machines = sorted(self._plan.wiring.ports, key=lambda machine: machine != places.ARBITER)
        for machine in [one for one in machines if self._power_on(one)]:
            self._await_boot(machine, BOOT_TIMEOUT)

    def _mend(self) -> None:
        damage, self._damage = self._damage, Damage()
        while self._boots:
            self._boots.popitem()[1].cancel()
        self.devices.suffer(self._damage)
        self._disks.cut({}, arbiter=False)
        self.services.mend()
        for node in damage.disks_full:
            (self._home(node) / places.STATE / _FILLER).unlink()
        for node, network in damage.cables:
            if network in self._wires:
                self._wires[network].order("heal")
            for port in self._plan.wiring.cables(node, network) if self._machines[node] in self._on else ():
                self._switch.light(port)

    def _switch_off(self, node: str) -> None:
        if node in self._boots:
            self._boots[node].cancel()
        self._power_off(self._machines[node])

    def _boot_later(self, node: str) -> None:
        """As late as the real machine, and once in a trial. What a fault has killed stays dead."""
        if node not in {*self._boots, *self._damage.nodes_off, *self._damage.daemons_dead}:
            self._boots[node] = self._loop.call_later(self._plan.boot_time, self._power_on, self._machines[node])

    def _bitten(self, node: str) -> None:
        self.devices.fenced.add(node)
        self._reset(node)

    def _triggered(self, node: str, trigger: int) -> None:
        """The guard has written to what stands for /proc/sysrq-trigger."""
        os.read(trigger, 64)
        self._reset(node)

    def _reset(self, node: str) -> None:
        self._switch_off(node)
        self.devices.lose_victim(node)
        self._boot_later(node)

    def _power_on(self, machine: str, prepare: str = "") -> bool:
        """Whether it was off. It boots meanwhile."""
        if machine in self._on:
            return False
        node = self._nodes.get(machine, "")
        (places.home(machine) / places.BOOT).write_text(json.dumps(asdict(self._boot(node, prepare))))
        command = [sys.executable, "-m", "hamgr.rehearsal.machine", machine]
        running = self._on[machine] = RunningMachine(node or "the arbiter", command, self._log(machine))
        self._switch.plug(self._plan.wiring.ports[machine], running.pid)
        for network in (network for owner, network in self._damage.cables if owner == node):
            self._switch.darken(self._plan.wiring.cables(node, network))
        running.boot()
        self.devices.show(node, on=True)
        self.changed = self._loop.time()
        return True

    def _boot(self, node: str, prepare: str) -> Boot:
        if not node:
            return Boot("arbiter", ["hamgr-arbiter", "run", "--config", str(places.ARBITER_CONFIG)], {}, [], "", {})
        mounts = {mount.disk: mount.directory for cast in self._plan.casts.values() for mount in cast.mounts}
        daemon = ["hamgrd", "--config", str(places.CONFIG), "--node", node]
        return Boot(node, daemon, self._disks.of(node), self._layered, prepare, mounts)

    def _await_boot(self, machine: str, timeout: float) -> None:
        if not self._on[machine].has_booted(timeout):
            raise LabError(f"{self._nodes.get(machine, 'the arbiter')} did not boot")

    def _power_off(self, machine: str) -> None:
        running, node = self._on.pop(machine, None), self._nodes.get(machine, "")
        if running is None:
            return
        self._switch.darken(self._plan.wiring.ports[machine])
        mountable = list(self._disks.mountable(node)) if node else []
        for device in mountable:
            shareddisk.lose_power(device, running.pid)
        running.kill(self._reap)
        running.close()
        for device in mountable:
            shareddisk.await_release(device)
        self.services.forget(node)
        _empty(places.home(machine) / places.MEMORY)
        (places.home(machine) / places.DAEMON_PID).unlink(missing_ok=True)
        if node in self._watchdogs:
            self._watchdogs[node].disarm()
        self.devices.show(node, on=False)
        self.changed = self._loop.time()

    def _reap(self) -> None:
        ours = {one.shell.pid for one in self._on.values()} | {wire.pid for wire in self._wires.values()}
        reap_others(ours | self.devices.pids)

    def _signal(self, machine: str, number: signal.Signals) -> None:
        if machine in self._on:
            signal.pidfd_send_signal(self._on[machine].pidfd, number)

    def _prepare(self) -> None:
        machine = self._machines[self._plan.spec.names[0]]
        self._power_on(machine, self._plan.prepare)
        if not self._on[machine].has_booted(PREPARE_TIMEOUT):
            raise LabError(f"the command of --prepare failed, or took more than {PREPARE_TIMEOUT:g} s")
        self._power_off(machine)

    def _write_files(self) -> None:
        for directory in (places.HERE, places.LOGS):
            directory.mkdir()
        for machine in self._plan.wiring.ports:
            home = places.home(machine)
            sandbox.memory(home / places.STATE, STATE_SIZE)
            for name in (places.MEMORY, places.BROKEN):
                (home / name).mkdir()
            (home / "name").write_text(f"{machine}\n")
        places.CONFIG.write_text(self._plan.hamgr_toml)
        places.ARBITER_CONFIG.write_text(self._plan.arbiter_toml)
        write_key_file(places.KEY)
        if self._plan.tls:
            make_certificates(places.AUTHORITY, {node: self._home(node) for node in self._plan.spec.names})

    def _lay(self, link: str, baud: int) -> LaidWire:
        places.wire(link).mkdir(parents=True)
        return LaidWire(places.wire(link), baud, places.log(f"link.{link}"))

    def _fit(self, node: str, watchdog_timeout: float | None) -> None:
        """Give the node its reset button, and its watchdog."""
        os.mkfifo(self._home(node) / places.RESET)
        trigger = os.open(self._home(node) / places.RESET, os.O_RDWR | os.O_NONBLOCK)
        self._loop.add_reader(trigger, self._triggered, node, trigger)
        if watchdog_timeout is not None:
            watchdog = StandInWatchdog(
                self._home(node) / places.WATCHDOG, watchdog_timeout, partial(self._bitten, node)
            )
            self._loop.add_reader(watchdog.fileno(), watchdog.serve)
            self._watchdogs[node] = watchdog

    def _home(self, node: str) -> Path:
        return places.home(self._machines[node])

    def _log(self, machine: str) -> Path:
        return places.log(self._nodes.get(machine, "arbiter"))


def _empty(directory: Path) -> None:
    for entry in directory.iterdir():
        shutil.rmtree(entry) if entry.is_dir() else entry.unlink()


def _fill(directory: Path) -> None:
    with (directory / _FILLER).open("wb", buffering=0) as filler, contextlib.suppress(OSError):
        while filler.write(bytes(1 << 20)):
            continue
