"""One life of a simulated daemon."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Callable

from hamgr.core.cluster import GroupState
from hamgr.core.effects import (
    Effect,
    Fault,
    Persist,
    Record,
    StagedRecord,
    WakeAt,
)
from hamgr.core.events import (
    ConfigStaged,
    Event,
    Paused,
    Persisted,
    PersistFailed,
    ResourceReported,
    Tick,
)
from hamgr.core.node import Node
from hamgr.sim.engine import Clock
from hamgr.sim.machines.disk import Disk
from hamgr.sim.universe import Universe

PAUSE_THRESHOLD = 0.050
"""As the daemon's: lateness in seconds (or half a keepalive, if that is more) that the node is told of."""

TIMER_LATENESS = 1e-6
"""A timer never fires before its time, whatever the rounding between two clocks."""

Work = Callable[[], None]


class Process:
    """Hosts a `Node` as `hamgr.host` does, with the same order of effects and barriers.

    It keeps the timer and writes to the disk. carry_out: takes every other effect. persisted: hears of each record that
    is on the disk.
    """

    def __init__(
        self,
        universe: Universe,
        node: Node,
        label: str,
        disk: Disk,
        clock: Clock,
        time_of_day: Callable[[], float],
        carry_out: Callable[[Process, Effect], None],
        persisted: Callable[[Process, Record], None],
    ) -> None:
        self._universe = universe
        self.node = node
        self._recorded_step = universe.trace.recording(node) if universe.trace.recording else None
        self.name = node.name
        self.incarnation = node.me.incarnation
        self.born = node.me.started_at
        self.label = label
        self.disk = disk
        self.clock = clock
        self._time_of_day = time_of_day
        self._carry_out = carry_out
        self._persisted = persisted
        self.requests = itertools.count(1)
        """Of operators: each life begins anew, as `hamgr.host` does."""
        self.paused = False
        self.muted = False
        self.alive = True
        self._waiting: deque[Work] = deque()
        self._writes: deque[tuple[Record, Callable[[str], None]]] = deque()
        self._wake_at = float("inf")
        self._timer = 0
        self._threshold = max(PAUSE_THRESHOLD, node.spec.timing.keepalive / 2)

    def local_now(self) -> float:
        return self.clock.local(self._universe.engine.now)

    def do(self, work: Work) -> None:
        """Have the daemon's loop do this: now, or when it runs again; never if it doesn't."""
        if not self.alive:
            return
        if self.paused:
            self._waiting.append(work)
        else:
            work()

    def resume(self) -> None:
        self.paused = False
        while self._waiting and self.alive and not self.paused:
            self._waiting.popleft()()

    def post(self, event: Event) -> None:
        self.do(lambda: self._step(event))

    def _step(self, event: Event) -> None:
        now = self.local_now()
        late = now - self._wake_at
        if late > self._threshold:
            self._wake_at = float("inf")
            self._decide(now, Paused(late))
        self._decide(now, event)

    def _decide(self, now: float, event: Event) -> None:
        effects = (self._recorded_step or self.node.step)(now, event)
        self._universe.digest(self.label, f"{type(event).__name__}{effects!r}")
        self._perform(effects)

    def group_reported(self, group: str, state: GroupState, detail: str) -> None:
        self.note(f"{group} is {state.value}{': ' + detail if detail else ''}")
        self.post(ResourceReported(group, state, detail, self._time_of_day()))

    def note(self, text: str) -> None:
        self._universe.note(self.label, text)

    def tell(self, text: str) -> None:
        self._universe.tell(self.label, text)

    # -- effects ------------------------------------------------------------------------------------------------

    def _perform(self, effects: list[Effect]) -> None:
        for index, effect in enumerate(effects):
            if not self.alive:
                return
            if isinstance(effect, Persist):
                self._persist(effect, effects[index + 1 :])
                return
            self._do(effect)

    def _do(self, effect: Effect) -> None:
        match effect:
            case WakeAt(time):
                self._wake_at = time
                self._timer += 1
                self._universe.engine.at(self.clock.true(time) + TIMER_LATENESS, self._tick, self._timer)
            case Fault(_request, error):
                # The daemon would go on; here it must be found.
                raise error
            case _:
                self._carry_out(self, effect)

    def _tick(self, timer: int) -> None:
        if timer == self._timer:
            self.post(Tick())

    def _persist(self, persist: Persist, behind: list[Effect]) -> None:
        def done(reason: str) -> None:
            if reason:
                self._step(PersistFailed(persist.serial, reason))
                return
            self._persisted(self, persist.record)
            self._perform(behind)
            if self.alive:
                self._step(Persisted(persist.serial))

        self._queue(persist.record, done)

    def _queue(self, record: Record, done: Callable[[str], None]) -> None:
        self._writes.append((record, done))
        if len(self._writes) == 1:
            self._write()

    def stage(self, digest: str, idle: tuple[str, ...]) -> None:
        """Put the text of a configuration on disk, and say so to the node."""

        def done(reason: str) -> None:
            if not reason:
                self._step(ConfigStaged(digest, idle))

        self.do(lambda: self._queue(StagedRecord(digest, idle), done))

    def _write(self) -> None:
        self._universe.engine.after(self.disk.latency(), self._written)

    def _written(self) -> None:
        if not self.alive:
            return
        record, done = self._writes[0]
        reason = self.disk.write(record)

        def finished() -> None:
            self._writes.popleft()
            if self._writes:
                self._write()
            done(reason)

        self.do(finished)

    def torn_write(self) -> None:
        """This life ends now; the record that was just being written is on disk, or not."""
        if self._writes:
            self.disk.torn(self._writes[0][0])
