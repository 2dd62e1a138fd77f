"""The lab's world with the manual's addresses, and with machines that boot systemd. `machines.py` starts it."""

from __future__ import annotations

import json
import os
import signal
import uuid
from collections import Counter
from contextlib import closing
from dataclasses import replace
from pathlib import Path

from hamgr.lab import plan
from hamgr.lab.devices import Devices
from hamgr.lab.namespaces import run_tool
from hamgr.lab.world import Request, World, main
from manual.image import Images

_ADDRESSES = {
    "10.77.9.52/": "10.0.9.11/",
    "10.77.9.53/": "10.0.9.12/",
    "10.77.1.": "10.0.0.",
    "10.77.2.": "10.0.1.",
    "10.77.9.": "10.0.9.",
    "fd77:1::": "fd00::",
}


def _as_in_the_manual(address: str) -> str:
    return next(address.replace(lab, manual) for lab, manual in _ADDRESSES.items() if address.startswith(lab))


class Room(World):
    _IMAGES = Images

    def __init__(self, layout: plan.Layout) -> None:
        super().__init__(layout)
        os.umask(0o022)
        self._wanted = json.loads((layout.directory / "room.json").read_text())
        self._roots: dict[str, Path] = {}
        self._cards: Counter[str] = Counter()
        self._requests |= {"new-disk": self._new_disk, "new-cards": self._new_cards}
        hosts = [f"{self.ports(name)[0].addresses[0].split('/')[0]} {name}\n" for name in self._options.machine_names]
        hosts.insert(0, "127.0.0.1 localhost\n")
        self._images = self._IMAGES(layout.directory / "m", "".join(hosts), self._wanted["hamgr"])
        self._groups = layout.directory / "m" / "cgroup"
        self._groups.mkdir()
        run_tool(["mount", "-t", "cgroup2", "cgroup2", str(self._groups)])
        with closing(Devices()) as devices:
            devices.add_address("br-lan", "10.0.0.254/24")
            devices.add_address("br-mgmt", "10.0.9.254/24")

    def ports(self, machine: str) -> tuple[plan.Port, ...]:
        maker = f"02:77:{self._cards[machine]:02x}"
        return tuple(
            replace(port, mac=maker + port.mac[len(maker) :], addresses=tuple(map(_as_in_the_manual, port.addresses)))
            for port in plan.ports(machine)
        )

    def bmc_address(self, node: str) -> str:
        return _as_in_the_manual(plan.bmc_address(node))

    def first_machines(self) -> list[str]:
        return []

    def first_process(self, machine: str) -> list[str]:
        if machine not in self._roots:
            self._roots[machine] = self._images.install(machine)
        group = self._groups / self._layout.directory.name / uuid.uuid4().hex
        arguments = machine, self._roots[machine], group, self._layout.disk(machine), *self._wanted["disk_names"]
        return ["sh", "-e", str(Path(__file__).with_name("boot.sh")), *map(str, arguments)]

    def _new_disk(self, request: Request) -> None:
        self._roots.pop(request["machine"], None)

    def _new_cards(self, request: Request) -> None:
        self._cards[request["machine"]] += 1

    def _reap(self) -> None:
        """A machine may also end by `poweroff`, or by `reboot`, which its parent sees as SIGHUP (reboot(2))."""
        super()._reap()
        for name, machine in list(self._on.items()):
            if machine.shell.poll() is not None:
                os.close(self._on.pop(name).pidfd)
                if machine.shell.returncode == -signal.SIGHUP:
                    self.power_on(name)
                elif name in self._wires:
                    self._wires[name].show(on=False)


if __name__ == "__main__":
    main(Room)
