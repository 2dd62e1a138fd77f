"""The truth about one group on one machine: whether anything of it is active, whatever any daemon believes."""

from __future__ import annotations

import enum
from collections.abc import Callable

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.events import ResourceUnasked
from hamgr.sim.machines.process import Process
from hamgr.sim.universe import Universe

MONITOR = 1.0
"""Seconds until a monitor finds a failed group."""

ASK_AGAIN = 0.5
"""Seconds between two tries to ask who can't be asked."""


class Trouble(enum.Enum):
    """How the operations of a group misbehave while it lasts."""

    NONE = "none"
    STOP_HANGS = "stop-hangs"
    START_FAILS = "start-fails"
    STOP_LIES = "stop-lies"
    """Its agent says that it is stopped, and leaves it running."""
    CANT_TELL = "cant-tell"
    """Its script is broken: whatever it is asked, it fails, and starts and stops nothing."""
    CANT_ASK = "cant-ask"
    """The machine can make no process to ask its script anything."""


class Service:
    """Active from the moment a start begins until a stop has come to its end or the power is gone.

    A new operation of the same daemon ends the one that is under way, whose end is never reported. What a killed
    daemon had begun goes on.

    daemon: the one that runs on the machine now. changed: hears the group's name when `active` has changed.
    """

    def __init__(
        self, universe: Universe, spec: GroupSpec, daemon: Callable[[], Process | None], changed: Callable[[str], None]
    ) -> None:
        self._universe = universe
        self._rng = universe.rng("service")
        self._daemon = daemon
        self._changed = changed
        self.spec = spec
        self.active = False
        self.broken = False
        self.begun = False
        """It was started here since the boot, without a stop after that: this record outlives daemons."""
        self.trouble = Trouble.NONE
        self.last_active = float("-inf")
        """When it was last seen to be active, in true time; only meaningful while it is not."""
        self._operation = 0
        self._owner: Process | None = None
        self._reported = GroupState.UNKNOWN

    def found_in_use(self) -> bool:
        """What the node itself finds when the agent says that the group is stopped: a disk that does not open
        exclusively, processes of the unit (`hamgr.resources`)."""
        return self.active

    def _belies(self) -> bool:
        """Its agent says *stopped* of what runs."""
        return self.trouble is Trouble.STOP_LIES and self.active

    def power_lost(self) -> None:
        self._operation += 1
        self.begun = False
        self._deactivate()
        self.broken = False

    def start(self, process: Process) -> None:
        operation = self._begin(process)
        self.begun = True
        if not self.active:
            self.active = True
            self.broken = False
            self._changed(self.spec.name)
        conditions, rng = self._universe.conditions, self._rng
        fails = self.trouble is Trouble.START_FAILS
        fails = fails or (conditions.start_fails > 0 and rng.random() < conditions.start_fails)
        took = self._time(conditions.start, self.spec.start_timeout)
        self._universe.engine.after(took, self._started, operation, process, fails)

    def _started(self, operation: int, process: Process, fails: bool) -> None:
        if operation != self._operation:
            return
        if fails:
            self.broken = True
            self._report(process, operation, GroupState.FAILED, "the start failed")
        else:
            self._report(process, operation, GroupState.STARTED, "")
            if self.broken:
                self.fail()

    def stop(self, process: Process) -> None:
        operation = self._begin(process)
        conditions, rng = self._universe.conditions, self._rng
        hangs = self.trouble is Trouble.STOP_HANGS
        hangs = hangs or (conditions.stop_fails > 0 and rng.random() < conditions.stop_fails)
        took = self.spec.stop_timeout if hangs else self._time(conditions.stop, self.spec.stop_timeout)
        self._universe.engine.after(took, self._stopped, operation, process, hangs)

    def _stopped(self, operation: int, process: Process, hangs: bool) -> None:
        if operation != self._operation:
            return
        if self.trouble is Trouble.CANT_ASK:
            self._unasked(process)
            self._universe.engine.after(ASK_AGAIN, self._stopped, operation, process, hangs)
            return
        if hangs and self.active:
            self._report(process, operation, GroupState.STOP_FAILED, "the stop did not end in time")
            return
        if self.trouble is Trouble.CANT_TELL:
            self._report(process, operation, GroupState.STOP_FAILED, "its script is broken")
            return
        if self._belies():
            state = GroupState.STOP_FAILED if self.found_in_use() else GroupState.STOPPED
            self._report(process, operation, state, "its agent says that it is stopped")
            return
        self._deactivate()
        self.broken = False
        self.begun = False
        if process.alive:
            self._report(process, operation, GroupState.STOPPED, "")
        else:
            self.monitor_soon()

    def probe(self, process: Process) -> None:
        # A stop that a killed daemon had begun is not ended by the next daemon's look.
        operation = self._begin(process) if self._owner in (None, process) else self._operation
        took = self._time(self._universe.conditions.probe, self.spec.start_timeout)
        self._universe.engine.after(took, self._probed, operation, process)

    def _probed(self, operation: int, process: Process) -> None:
        if operation != self._operation:
            return
        if self.trouble is Trouble.CANT_ASK:
            self._unasked(process)
            self._universe.engine.after(ASK_AGAIN, self._probed, operation, process)
        elif self.trouble is Trouble.CANT_TELL:
            self._report(process, operation, GroupState.FAILED, "its script is broken")
        elif not self.active:
            self._report(process, operation, GroupState.STOPPED, "")
        elif self._belies():
            state = GroupState.FAILED if self.found_in_use() else GroupState.STOPPED
            self._report(process, operation, state, "its agent says that it is stopped")
        elif self.broken:
            self._report(process, operation, GroupState.FAILED, "found half running")
        else:
            self._report(process, operation, GroupState.STARTED, "")

    def start_by_hand(self) -> None:
        self.active = True
        self._changed(self.spec.name)

    def stop_by_hand(self) -> None:
        self._deactivate()
        self.broken = False
        self.monitor_soon()

    def fail(self) -> None:
        """The service dies under its daemon; what is left of it (an address, say) is still active."""
        if self.active:
            self.broken = True
            self.monitor_soon()

    def monitor_soon(self) -> None:
        self._universe.engine.after(MONITOR * self._rng.random(), self._monitored, self._operation)

    def _monitored(self, operation: int) -> None:
        if operation != self._operation or self._reported is not GroupState.STARTED:
            return
        process = self._daemon()
        if process is not None and (self.broken or not self.active or self.trouble is Trouble.CANT_TELL):
            self._report(process, operation, GroupState.FAILED, "the monitor found it dead")

    def _begin(self, process: Process) -> int:
        self._operation += 1
        self._owner = process
        self._reported = GroupState.UNKNOWN
        return self._operation

    def _report(self, process: Process, operation: int, state: GroupState, detail: str) -> None:
        if process.alive:
            self._reported = state
            process.group_reported(self.spec.name, state, detail)

    def _unasked(self, process: Process) -> None:
        if process.alive:
            process.post(ResourceUnasked(self.spec.name, "no process can be made"))

    def _deactivate(self) -> None:
        if self.active:
            self.active = False
            self.last_active = self._universe.engine.now
            self._changed(self.spec.name)

    def _time(self, span: tuple[float, float], limit: float) -> float:
        slow, rng = self._universe.conditions.operation_slow, self._rng
        if slow and rng.random() < slow:
            return limit * rng.random()
        low, high = span
        return low if low == high else rng.uniform(low, high)
