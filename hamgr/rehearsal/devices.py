"""The simulated BMCs of a rehearsal, and the filter that keeps nodes from them and from other sites."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Callable, Collection, Iterator
from functools import partial

from hamgr.faults.damage import Damage
from hamgr.lab.bmc import Bmc, BmcError
from hamgr.lab.files import BMC_PASSWORD_LENGTH, BMC_USER
from hamgr.lab.namespaces import LabError, run_tool
from hamgr.lab.power import PowerWire
from hamgr.machine.files import create_file
from hamgr.rehearsal import places
from hamgr.rehearsal.plan import Device, Plan


class FenceDevices:
    """power_off, boot: of a node. fenced: the nodes that a device has switched off."""

    def __init__(self, plan: Plan, power_off: Callable[[str], None], boot: Callable[[str], None]) -> None:
        self._plan, self._power_off, self._boot = plan, power_off, boot
        self._loop = asyncio.get_running_loop()
        self._wires: dict[Device, PowerWire] = {}
        self._orders: list[asyncio.TimerHandle] = []
        self._damage = Damage()
        self._without_victim: set[str] = set()
        self._rules: list[str] = []
        self.fenced: set[str] = set()
        password = secrets.token_hex(BMC_PASSWORD_LENGTH // 2)
        create_file(places.BMC_PASSWORD, password.encode())
        self.pids = {self._start(number, device, password) for number, device in enumerate(plan.devices)}

    def suffer(self, damage: Damage) -> None:
        self._damage = damage
        self._filter()

    def show(self, node: str, on: bool) -> None:
        for device, wire in self._wires.items():
            if device.node == node:
                wire.show(on)
                if on:
                    self._without_victim.discard(device.name)
        self._filter()

    def lose_victim(self, node: str) -> None:
        """The node went off by itself. A device that needs its answer gets none."""
        self._without_victim |= {d.name for d in self._wires if d.node == node and d.asks_victim}
        self._filter()

    def drop_orders(self) -> None:
        while self._orders:
            self._orders.pop().cancel()

    def _start(self, number: int, device: Device, password: str) -> int | None:
        directory = places.TOP / "bmc" / str(number)
        wire = self._wires[device] = PowerWire(directory / "power", device.node, partial(self._ordered, device))
        wire.show(on=False)
        self._loop.add_reader(wire.fileno(), wire.serve)
        bmc = Bmc(f"bmc{number}", *self._plan.wiring.bmcs[device.name], BMC_USER, password, directory, wire.script)
        try:
            bmc.start()
        except BmcError as error:
            raise LabError(str(error)) from error
        return bmc.pid

    def _ordered(self, device: Device, on: bool) -> bool:
        """It takes the order at once, and switches off as late as the real one."""
        if on:
            self.show(device.node, on=True)
            self._boot(device.node)
        else:
            self._orders.append(self._loop.call_later(device.seconds, self._off, device))
        return True

    def _off(self, device: Device) -> None:
        self.fenced.add(device.node)
        self._power_off(device.node)
        self.show(device.node, on=False)
        if device.resets:
            self._boot(device.node)

    def _filter(self) -> None:
        rules = [f"{rule} drop" for rule in self._dropped()]
        if rules != self._rules:
            self._rules = rules
            hooks = {"prerouting": [one for one in rules if "oifname" not in one]}
            hooks["forward"] = [one for one in rules if "oifname" in one]
            lines = ["add table bridge faults", "delete table bridge faults", "table bridge faults {"]
            for hook, own in hooks.items():
                lines += [f"chain {hook} {{", f"type filter hook {hook} priority 0;", *own, "}"]
            run_tool(["nft", "-f", "-"], "\n".join([*lines, "}", ""]))

    def _dropped(self) -> Iterator[str]:
        plan, cut = self._plan, self._damage.sites_cut

        def apart_from(site: str) -> list[str]:
            return [node for node, own in plan.sites.items() if own != site and {own, site} & cut]

        for device in plan.devices:
            port = f"udp dport {plan.wiring.bmcs[device.name][1]}"
            without_disk = sorted(self._damage.disks_lost) if device.needs_disk else []
            deaf = device.asks_victim and device.node in without_disk
            if deaf or device.name in self._damage.devices_dead | self._without_victim:
                yield port
            elif cards := self._cards({*apart_from(device.site), *without_disk}):
                yield f"iifname {cards} {port}"
        for node, site in plan.sites.items():
            if cards := self._cards(apart_from(site)):
                yield f"iifname {cards} oifname {self._cards([node])}"

    def _cards(self, nodes: Collection[str]) -> str:
        """As a set of nft(8); "" for none."""
        wiring = self._plan.wiring
        names = ", ".join(f'"{port.name}"' for node in sorted(nodes) for port in wiring.ports[wiring.machines[node]])
        return names and f"{{ {names} }}"
