"""The shared disks of a rehearsal: files in memory, with a loop device of its own for each node.

Only this process holds them, so the kernel frees them however the rehearsal ends. They have no label, since the real
machine's udev sees loop devices too.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from pathlib import Path

from hamgr.disk.device import Device
from hamgr.disk.making import make
from hamgr.lab import shareddisk
from hamgr.lab.namespaces import LabError, run_tool
from hamgr.rehearsal.configuration import ARBITERS_DISK
from hamgr.rehearsal.plan import Plan

OWN_BYTES, FILE_SYSTEM_BYTES = 8 << 20, 2 << 30
"""A file takes memory only for what is written."""


class Disks:
    """To be made before the sandbox hides /dev. Raises LabError."""

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._file_systems = {mount.disk: group for group, cast in plan.casts.items() for mount in cast.mounts}
        self._loops: dict[tuple[str, str], tuple[str, int]] = {}
        sizes = dict.fromkeys(plan.own_disks, OWN_BYTES) | dict.fromkeys(self._file_systems, FILE_SYSTEM_BYTES)
        for disk, size in sizes.items():
            with open(os.memfd_create("hamgr-rehearsal"), "wb") as image:
                image.truncate(size)
                try:
                    for node in plan.spec.names:
                        self._loops[disk, node] = shareddisk.attach_held(Path(f"/proc/self/fd/{image.fileno()}"))
                except OSError as error:
                    raise LabError(f"a shared disk needs loop devices: {error.strerror}") from error

    @property
    def devices(self) -> list[str]:
        return [device for device, _ in self._loops.values()]

    def of(self, node: str) -> dict[str, str]:
        return {disk: device for (disk, owner), (device, _) in self._loops.items() if owner == node}

    def make_file_systems(self) -> None:
        for disk in self._file_systems:
            # With blocks of 4096 bytes each mount drops the device's cache, so a node reads what another has written.
            run_tool(["mkfs.ext4", "-q", "-b", "4096", "-J", "size=16", self._first(disk)])

    def initialise(self) -> None:
        """As `hamgr disk init --force`."""
        spec = self._plan.spec
        for disk in self._plan.own_disks:
            with Device(self._first(disk)) as device:
                make(device, spec.name, spec.names, shareddisk.PROVEN_MS, force=True)

    def cut(self, nodes: Mapping[str, int | None], arbiter: bool) -> None:
        """From now on only these nodes have no path to the shared disks; each comes with its first process, if it is
        on. arbiter: its disk fails for all."""
        shared = self._plan.on_shared_disk
        for (disk, node), (device, descriptor) in self._loops.items():
            lost = node in nodes and (disk not in self._file_systems or self._file_systems[disk] in shared)
            if lost and (pid := nodes[node]) is not None:
                shareddisk.lose_power(Path(device), pid)  # as ext4 gives up after its first failed write
            shareddisk.cut_path(descriptor, lost or (arbiter and disk == ARBITERS_DISK))

    def mountable(self, node: str) -> Iterator[Path]:
        return (Path(self._loops[disk, node][0]) for disk in self._file_systems)

    def _first(self, disk: str) -> str:
        return self._loops[disk, self._plan.spec.names[0]][0]
