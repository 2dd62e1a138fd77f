"""Imports large modules in a thread, while the event loop goes on sending heartbeats."""

from __future__ import annotations

import asyncio
import importlib
import threading
from concurrent.futures import Future

from hamgr.machine.spawn import our_turn
from hamgr.machine.start_priority import calm, hurry

NETLINK = "hamgr.machine.netlink"
"""It imports pyroute2, which would delay a heartbeat. The daemon awaits it before it joins `Kernel` or `Routes`."""

_one_at_a_time = threading.Lock()
"""Two imports at once would both end late, and leave the loop less of the interpreter."""


_loads: dict[str, Future[None]] = {}


async def load_beside(module: str) -> None:
    """Return when it is imported; without a turn of the loop if this has imported it before.

    Raises what the import raises. The next call tries again."""
    loading = _loads.get(module)
    if loading is None or (loading.done() and loading.exception() is not None):
        loading = _loads[module] = _begin(module)
    if not loading.done():
        await asyncio.wrap_future(loading)
        await our_turn()  # hundreds may have waited
    loading.result()
    importlib.import_module(module)  # only a machine that has no thread left imports it here


def _begin(module: str) -> Future[None]:
    ended: Future[None] = Future()
    ended.set_running_or_notify_cancel()  # so that no waiter can cancel it for the others
    try:
        # The loop's own thread stays afterwards, for a time when no new one can be made.
        asyncio.get_running_loop().run_in_executor(None, _load, module, ended)
    except RuntimeError:  # the machine has no thread left
        ended.set_result(None)
    return ended


def _load(module: str, ended: Future[None]) -> None:
    if ended.done():
        return  # it was queued while no thread could be made
    hurry()  # a thread that has the interpreter and is not scheduled would hold the heartbeats up
    try:
        with _one_at_a_time:
            importlib.import_module(module)
    except Exception as error:
        ended.set_exception(error)
    else:
        ended.set_result(None)
    finally:
        calm()
