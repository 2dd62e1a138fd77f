"""`Client`: the methods of `AsyncClient`, for programs without asyncio."""

from __future__ import annotations

import contextlib
import copy
import functools
from collections.abc import Callable, Coroutine, Iterator
from pathlib import Path
from typing import Any, Concatenate, ParamSpec, Self, TypeVar

from hamgr.client.calls import AsyncClient
from hamgr.client.logins import Login
from hamgr.client.values import Event
from hamgr.client.watching import AsyncWatch
from hamgr.client.wires import BlockingWire

_P = ParamSpec("_P")
_T = TypeVar("_T")


class _NeverSuspends(AsyncClient):
    _wire = BlockingWire()


def _run(coroutine: Coroutine[Any, Any, _T]) -> _T:
    try:
        coroutine.send(None)
    except StopIteration as ended:
        result: _T = ended.value
        return result
    raise AssertionError(f"{coroutine} waits for something other than its wire")


def _blocking(
    method: Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _T]],
) -> Callable[Concatenate[Client, _P], _T]:
    @functools.wraps(method)
    def call(client: Client, /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return _run(method(client._calls, *args, **kwargs))

    return call


class Client:
    """cluster: a name from `hamgr login`. node: ask only this node of it. Without a cluster: this machine's hamgrd.

    Each thread needs its own client.
    """

    def __init__(self, cluster: str | Login | None = None, *, node: str = "", socket: str | Path | None = None) -> None:
        self._calls = _NeverSuspends(cluster, node=node, socket=socket)
        self.cluster = self._calls.cluster

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def watch(self, past: int = 0, *, resume: bool = True) -> Watch:
        """The newest `past` events, and then all that come. Without `resume`, a broken connection raises."""
        return Watch(self._calls.watch(past, resume=resume))

    def pinned(self, node: str = "") -> Self:
        return self._with(_run(self._calls.pinned(node)))

    def apart_from(self, victim: str) -> Self:
        return self._with(_run(self._calls.apart_from(victim)))

    def _with(self, calls: _NeverSuspends) -> Self:
        other = copy.copy(self)
        other._calls = calls
        return other

    close = _blocking(AsyncClient.close)
    status = _blocking(AsyncClient.status)
    explain = _blocking(AsyncClient.explain)
    links = _blocking(AsyncClient.links)
    keys = _blocking(AsyncClient.keys)
    describe = _blocking(AsyncClient.describe)
    events = _blocking(AsyncClient.events)
    journal = _blocking(AsyncClient.journal)
    takeover = _blocking(AsyncClient.takeover)
    release = _blocking(AsyncClient.release)
    standby = _blocking(AsyncClient.standby)
    online = _blocking(AsyncClient.online)
    cleanup = _blocking(AsyncClient.cleanup)
    maintenance = _blocking(AsyncClient.maintenance)
    confirm = _blocking(AsyncClient.confirm)
    fence = _blocking(AsyncClient.fence)
    acknowledge_off = _blocking(AsyncClient.acknowledge_off)
    read = _blocking(AsyncClient.read)
    read_stream = _blocking(AsyncClient.read_stream)
    change = _blocking(AsyncClient.change)
    request = _blocking(AsyncClient.request)


class Watch:
    """Iterate over it. With `with`, the watch has begun when the block begins, and ends with the block."""

    def __init__(self, watch: AsyncWatch) -> None:
        self._watch = watch

    def __enter__(self) -> Self:
        _run(self._watch.__aenter__())
        return self

    def __exit__(self, *_: object) -> None:
        _run(self._watch.__aexit__())

    def __iter__(self) -> Iterator[Event]:
        with contextlib.nullcontext() if self._watch.begun else self:
            while True:
                yield _run(self._watch.next())
