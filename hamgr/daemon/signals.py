"""What the signals mean to hamgrd."""

from __future__ import annotations

import asyncio
import logging
import signal
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from hamgr.core.events import Verb
from hamgr.host import Host

log = logging.getLogger("hamgr")

Record = Callable[[str, str, Awaitable[tuple[bool, str]]], Coroutine[Any, Any, None]]
"""Takes the signal, the admin method that does the same, and the work, which it awaits."""


def end_on_signals(host: Host, record: Record) -> None:
    """The first SIGTERM or SIGINT leaves the cluster cleanly; the second ends at once, and others will fence us."""
    loop = asyncio.get_running_loop()
    tasks: set[asyncio.Task[None]] = set()

    def asked(number: int) -> None:
        if tasks:
            log.warning("second signal %d: exiting without leaving the cluster", number)
            host.ended.set()
            return
        log.info("signal %d: leaving the cluster", number)
        leaving = host.ask(Verb.LEAVE, "", "", f"signal {number}")
        tasks.add(loop.create_task(record(signal.Signals(number).name, "Leave", leaving)))

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, asked, number)


def reload_on_hangup(reload_keys: Callable[[str], Coroutine[Any, Any, tuple[bool, str]]], record: Record) -> None:
    """SIGHUP reads the key file again, as `hamgr key reload` does."""
    loop = asyncio.get_running_loop()
    tasks: set[asyncio.Task[None]] = set()

    def asked() -> None:
        task = loop.create_task(record("SIGHUP", "ReloadKeys", reload_keys("SIGHUP")))
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    loop.add_signal_handler(signal.SIGHUP, asked)
