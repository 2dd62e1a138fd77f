"""A daemon that starts is scheduled before ordinary processes: on a busy machine it would be heard too late."""

from __future__ import annotations

import os
import sys
import threading
import time
from contextlib import suppress

LEAST = 1
"""The lowest priority of SCHED_RR: before every ordinary process, and behind all others that are real-time."""

STRIDE, BREATH = 0.015, 0.003
"""Seconds of work after which all others may run, and for how long. Without that, the services of a machine with one
processor would stand still for a third of a second."""


class _Breaths:
    """Looks as if it could find modules. A start is mostly their loading, so here somebody comes by all the time."""

    def __init__(self) -> None:
        self._since = time.monotonic()

    def find_spec(self, *_module: object) -> None:
        if time.monotonic() - self._since > STRIDE:
            if os.sched_getscheduler(0) != os.SCHED_OTHER:
                time.sleep(BREATH)
            self._since = time.monotonic()


_breaths = _Breaths()


def hurry() -> None:
    """Have this thread scheduled before ordinary processes until `calm`, if that is permitted: while a daemon starts
    the other nodes count its silence, and a busy machine would make a third of a second into two.

    A niceness would not do: the kernel weighs it within one session only (sched(7), autogroup).
    """
    if os.sched_getscheduler(0) == os.SCHED_OTHER:
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_RR | os.SCHED_RESET_ON_FORK, os.sched_param(LEAST))
            if _breaths not in sys.meta_path:
                sys.meta_path.insert(0, _breaths)


def calm() -> None:
    """End what `hurry` began in this thread."""
    if os.sched_getscheduler(0) == os.SCHED_RR | os.SCHED_RESET_ON_FORK:
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    # The main thread is the last. What is loaded later must not hold the heartbeats up.
    if threading.current_thread() is threading.main_thread() and _breaths in sys.meta_path:
        sys.meta_path.remove(_breaths)
