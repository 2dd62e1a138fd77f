"""The server-sent events for browsers. Each part is encoded once for all of them, and sent only when it changes."""

from __future__ import annotations

import asyncio
import contextlib
import json
import time
from collections.abc import AsyncIterator, Callable, Mapping
from functools import partial

from hamgr.client import AsyncClient
from hamgr.web import view
from hamgr.web.observer import Observer

LONGEST_SILENCE, SHORTEST_PAUSE = 2.0, 0.2
"""Seconds between two messages. The page takes a much longer silence as a lost connection."""

END = b"}\n\n"
"""The last piece of each message."""

_PIECE_BYTES = 16 * 1024
"""A message leaves in pieces, so that a slow browser does not cost a copy of all of it."""


class Feed:
    """clusters: how to connect to each of them, by its name."""

    def __init__(self, clusters: Mapping[str, Callable[[], AsyncClient]]) -> None:
        self.observers = [
            Observer(name, connect, partial(self._renew, index))
            for index, (name, connect) in enumerate(clusters.items())
        ]
        self._changed = asyncio.Event()
        self._summaries: dict[int, bytes] = {}
        self._sections: dict[int, dict[str, bytes]] = {}

    def _renew(self, index: int) -> None:
        self._summaries.pop(index, None)
        self._sections.pop(index, None)
        self._changed.set()
        self._changed = asyncio.Event()

    async def stream(self, cluster: str) -> AsyncIterator[bytes]:
        """For one browser. Among several clusters, an unknown name gives only their list.

        Nothing queues up for a slow browser: its next message has the state of that moment.
        """
        names = [observer.name for observer in self.observers]
        chosen = names.index(cluster) if cluster in names else 0 if len(names) == 1 else None
        sent: dict[str, int] = {}
        while True:
            changed = self._changed
            yield b'data: {"now":%.3f,"chosen":%b' % (time.time(), _encoded(chosen))
            for name, part in self._parts(chosen).items():
                if sent.get(name) != hash(part):
                    sent[name] = hash(part)
                    yield f',"{name}":'.encode()
                    for start in range(0, len(part), _PIECE_BYTES):
                        yield part[start : start + _PIECE_BYTES]
            yield END
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(LONGEST_SILENCE):
                    await asyncio.sleep(SHORTEST_PAUSE)
                    await changed.wait()

    def _parts(self, chosen: int | None) -> dict[str, bytes]:
        clusters = {"clusters": b"[%b]" % b",".join(map(self._summary, range(len(self.observers))))}
        if chosen is None or (seen := self.observers[chosen].last) is None:
            return clusters
        if chosen not in self._sections:
            sections = view.sections(seen, self.observers[chosen].timeline, time.time())
            self._sections[chosen] = {name: _encoded(value) for name, value in sections.items()}
        return clusters | self._sections[chosen]

    def _summary(self, index: int) -> bytes:
        if index not in self._summaries:
            observer = self.observers[index]
            self._summaries[index] = _encoded(view.summary(observer.name, observer.last, observer.problem))
        return self._summaries[index]


def _encoded(value: object) -> bytes:
    """ASCII on one line, so no text can end the message."""
    return json.dumps(value, separators=(",", ":")).encode()
