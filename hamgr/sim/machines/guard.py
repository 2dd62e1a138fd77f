"""A machine's guard, which outlives the daemon and is the only one that feeds the watchdog."""

from __future__ import annotations

from collections.abc import Callable

from hamgr.sim.engine import Clock, Engine

FOREVER = float("inf")


class Guard:
    """timeout: of its watchdog, None without one. reset: what the watchdog does when it is not fed."""

    def __init__(self, engine: Engine, timeout: float | None, reset: Callable[[], None]) -> None:
        self._engine = engine
        self.timeout = timeout
        self._reset = reset
        self.alive = True
        self.foreign = False
        """It is the guard of an earlier life, with another watchdog, and waits for its time."""
        self._armed = False
        self._fed = 0
        self._fed_until = FOREVER
        """When it feeds its watchdog for the last time, in true time."""

    @property
    def trouble(self) -> str:
        """Why the daemon can't count on it; "" if it can."""
        if self.foreign:
            return "the last guard does not give way"
        return "" if self.alive else "its guard is dead"

    def daemon_starts(self, timeout: float | None) -> None:
        """A daemon that wants this watchdog finds the last guard, or gets one of its own."""
        differs = timeout != self.timeout
        self.foreign = self._armed and differs and self._fed_until != FOREVER
        if differs and not self.foreign:
            self.disarm()
            self.timeout = timeout

    def feed(self, until: float, clock: Clock) -> None:
        """Feed the watchdog until this time of the machine's clock; a last time right before it."""
        now = self._engine.now
        starves = self._armed and self._fed_until < now and until < clock.local(now)
        if self.timeout is None or not self.alive or self.foreign or starves:
            return
        self._armed = True
        self._fed += 1
        self._fed_until = FOREVER
        if until != FOREVER:
            self._fed_until = max(now, clock.true(until))
            self._engine.at(self._fed_until + self.timeout, self._hungry, self._fed)

    def set_alive(self, alive: bool, clock: Clock) -> None:
        if not alive and self._armed:
            self.feed(clock.local(self._engine.now), clock)
        self.alive = alive

    def disarm(self) -> None:
        self._armed = False

    def _hungry(self, fed: int) -> None:
        if self._armed and fed == self._fed:
            self._reset()
