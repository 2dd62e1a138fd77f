"""One group on one machine, as `hamgr.resources.group` would run and watch it."""

from __future__ import annotations

from collections.abc import Callable

from hamgr.config.model import GroupConfig, ResourceConfig
from hamgr.core.cluster import GroupState
from hamgr.faults.services import disk_watcher, noticed_after, service_watcher, start_limit, stop_limit
from hamgr.sim.machines.process import Process
from hamgr.sim.machines.services import Service
from hamgr.what_if.model.surroundings import Surroundings

GLANCE = 0.002
"""Seconds for a probe, and for the stop of what does not run."""


class StandIn(Service):
    """broken: a monitor would find it failed."""

    def __init__(
        self, around: Surroundings, group: GroupConfig, node: str, daemon: Callable[[], Process | None]
    ) -> None:
        super().__init__(around, around.config.spec.group(group.name), daemon, lambda _name: self.tell())
        self._around = around
        self._group = group
        self._node = node
        self._started_here = False
        self._needs_time_to_stop = False

    def tell(self) -> None:
        """Tell the record what is true now."""
        name, hardware = self.spec.name, self._around.hardware
        works = self.active and self._started_here and not self.broken and self._has_its_disk()
        serves = works and not hardware.dark_networks(name, self._node)
        self._around.record.note(name, self._node, self.active, serves)

    def _has_its_disk(self) -> bool:
        around = self._around
        return self.spec.name not in around.topology.on_shared_disk or around.hardware.has_disk(self._node)

    def can_start(self) -> bool:
        fits = self._around.times.start[self.spec.name] <= start_limit(self._group)
        return self._around.hardware.service_works(self.spec.name, self._node) and self._has_its_disk() and fits

    # -- what its daemon orders ---------------------------------------------------------------------------------

    def start(self, process: Process) -> None:
        operation, around = self._begin(process), self._around
        self.begun = self.active = True
        self._started_here = self.broken = False
        self.tell()
        # Without its disk, a start ends at the mount, before any service.
        self._needs_time_to_stop = self._has_its_disk()
        takes = around.times.start[self.spec.name] if around.struck and self._has_its_disk() else GLANCE
        limit = start_limit(self._group)
        problem = f"start did not end within {limit:g} s" if takes > limit else ""
        if around.struck and not problem and not self.can_start():
            problem = "its service does not start" if self._has_its_disk() else "its disk can't be mounted"
        around.engine.appoint(min(takes, limit), self._start_ends, operation, process, problem)

    def _start_ends(self, operation: int, process: Process, problem: str) -> None:
        if operation == self._operation:
            self._started_here, self.broken = not problem, bool(problem)
            self.tell()
            self._report(process, operation, GroupState.FAILED if problem else GroupState.STARTED, problem)

    def stop(self, process: Process) -> None:
        operation, around = self._begin(process), self._around
        self._started_here = False
        self.tell()
        takes = (
            around.times.stop[self.spec.name] if around.struck and self.active and self._needs_time_to_stop else GLANCE
        )
        limit = stop_limit(self._group)
        problem = f"stop did not end within {limit:g} s" if takes > limit else ""
        around.engine.appoint(min(takes, limit), self._stop_ends, operation, process, problem)

    def _stop_ends(self, operation: int, process: Process, problem: str) -> None:
        if operation != self._operation:
            return
        self.broken = self.begun = bool(problem)
        if not problem:
            self._deactivate()
        self._report(process, operation, GroupState.STOP_FAILED if problem else GroupState.STOPPED, problem)

    def probe(self, process: Process) -> None:
        self._around.engine.appoint(GLANCE, self._probe_ends, self._begin(process), process)

    def _probe_ends(self, operation: int, process: Process) -> None:
        if operation != self._operation:
            return
        if self.active and self.broken:
            self._report(process, operation, GroupState.FAILED, "a probe finds it dead")
        else:
            self._report(process, operation, GroupState.STARTED if self.active else GroupState.STOPPED, "")

    # -- what happens to it -------------------------------------------------------------------------------------

    def adopt(self) -> None:
        """It runs before the daemon does."""
        self.active = self.begun = self._started_here = self._needs_time_to_stop = True
        self.tell()

    def strike(self) -> None:
        """The damage has come, right after the monitors have run."""
        if not self.active:
            return
        name, hardware = self.spec.name, self._around.hardware
        if name in hardware.damage.services_died or not hardware.service_works(name, self._node):
            self._fails(service_watcher(self._group), "the service is dead")
        if not self._has_its_disk():
            self._fails(disk_watcher(self._group), "can't be read")
        self.tell()

    def _fails(self, watcher: ResourceConfig | None, how: str) -> None:
        if watcher is not None:
            self.broken = True
            detail = f"{watcher.name}: {how}"
            self._around.engine.appoint(noticed_after(watcher) + GLANCE, self._noticed, self._operation, detail)

    def _noticed(self, operation: int, detail: str) -> None:
        process = self._daemon()
        if operation == self._operation and process is not None and self._reported is GroupState.STARTED:
            self._report(process, operation, GroupState.FAILED, detail)

    def ended_by_guard(self) -> None:
        self._operation += 1
        self.broken = False
        self._deactivate()
