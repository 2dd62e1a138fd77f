"""Bounds the time and the memory of a replay. A made-up state, such as a keepalive of 0, can keep the core busy."""

from __future__ import annotations

import resource
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager

STEP_SECONDS = 5.0
"""Of CPU time. A real step takes milliseconds."""

MOST_MEMORY = 2 << 30


class Endless(BaseException):
    """It is no `Exception`, because the core catches those."""


@contextmanager
def limited() -> Iterator[Callable[[], object]]:
    """Gives what is to be called after each step."""

    def ring(*_: object) -> None:
        raise Endless(f"a step of the core does not end within {STEP_SECONDS:g} s")

    def renew() -> object:
        return signal.setitimer(signal.ITIMER_VIRTUAL, STEP_SECONDS)

    soft, hard = resource.getrlimit(resource.RLIMIT_DATA)
    handler = signal.signal(signal.SIGVTALRM, ring)
    if soft == resource.RLIM_INFINITY or soft > MOST_MEMORY:
        resource.setrlimit(resource.RLIMIT_DATA, (MOST_MEMORY, hard))
    renew()
    try:
        yield renew
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)
        resource.setrlimit(resource.RLIMIT_DATA, (soft, hard))
