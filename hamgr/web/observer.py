"""Follows one cluster. Browsers and scrapes read what it has learned, so they never cause a call to hamgrd."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable

from hamgr.client import AsyncClient, ClientError
from hamgr.web import states
from hamgr.web.reasons import Reasons
from hamgr.web.snapshot import Snapshot
from hamgr.web.timeline import MOST_EVENTS, Timeline

INTERVAL = 2.0
"""Seconds between two questions while no event comes."""

SHORTEST_PAUSE, PAUSE_FOR_EACH_GROUP = 0.2, 0.005
"""Seconds between two questions in a storm of events. A large status costs hamgrd more."""

OVERDUE = 3.0
"""Seconds without an answer after which hamgrd counts as down."""

log = logging.getLogger(__name__)


class Observer:
    """name: from `hamgr login`; "" takes the cluster's own name. changed: is called after each answer or failure."""

    def __init__(self, name: str, connect: Callable[[], AsyncClient], changed: Callable[[], None]) -> None:
        self._name, self._connect, self._changed = name, connect, changed
        self.last: Snapshot | None = None
        self.problem = ""
        """Why `last` is out of date."""
        self.asked = asyncio.Event()
        """The first question was answered, or has failed."""
        self.timeline = Timeline()
        self._reasons = Reasons()
        self._event_came = asyncio.Event()
        self._watch: asyncio.Task[None] | None = None
        self._watched = ("", 0)

    @property
    def name(self) -> str:
        return self._name or (self.last.status.cluster if self.last else "")

    @property
    def current(self) -> Snapshot | None:
        return None if self.problem else self.last

    async def run(self) -> None:
        async with await self._client() as client, asyncio.TaskGroup() as tasks:
            while True:
                self._event_came.clear()
                try:
                    seen = await self._ask(client)
                except ClientError as error:
                    self._fail(str(error))
                else:
                    self._succeed(seen)
                    self._follow(seen, client, tasks)
                await self._pause()

    async def _client(self) -> AsyncClient:
        """One damaged login must not take the other clusters off the page."""
        while True:
            try:
                return self._connect()
            except ClientError as error:
                self._fail(str(error))
            await asyncio.sleep(INTERVAL)

    async def _ask(self, client: AsyncClient) -> Snapshot:
        # The call goes on, so that the client can try other nodes and name the cause.
        overdue = self.problem or f"hamgrd has not answered for {OVERDUE:g} seconds"
        timer = asyncio.get_running_loop().call_later(OVERDUE, self._fail, overdue)
        try:
            status, answered_at = await client.status(), time.time()
            same_node = await client.pinned(status.node)
            links = await same_node.links()
        finally:
            timer.cancel()
        return Snapshot(answered_at, await self._reasons.added_to(status, same_node), links)

    def _succeed(self, seen: Snapshot) -> None:
        if self.current is None:
            log.info("%s: node %s answers", self._name or seen.status.cluster, seen.status.node)
        self.last, self.problem = seen, ""
        self.timeline.record(states.spans(seen))
        self.asked.set()
        self._changed()

    def _fail(self, problem: str) -> None:
        if not self.problem:
            log.warning("%s: %s", self.name or "this machine", problem)
        self.problem = problem
        self.timeline.record_gap(time.time(), problem)
        self.asked.set()
        self._changed()

    def _follow(self, seen: Snapshot, client: AsyncClient, tasks: asyncio.TaskGroup) -> None:
        """Watch the daemon that has just answered. A watch alone notices much later that its node has lost power."""
        daemon = (seen.status.node, seen.status.incarnation)
        if self._watch is not None:
            if daemon == self._watched and not self._watch.done():
                return
            self._watch.cancel()
        self._watched, self._watch = daemon, tasks.create_task(self._take_events(client, seen.status.node))

    async def _take_events(self, client: AsyncClient, node: str) -> None:
        try:
            async with (await client.pinned(node)).watch(MOST_EVENTS, resume=False) as events:
                async for event in events:
                    self.timeline.add_event(event)
                    self._event_came.set()
        except ClientError as error:
            log.info("%s: no events from %s: %s", self.name, node, error)
            self._event_came.set()
            await asyncio.sleep(INTERVAL)  # the next watch begins when this task is done

    async def _pause(self) -> None:
        groups = len(self.last.status.groups) if self.last else 0
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(INTERVAL):
                await asyncio.sleep(max(SHORTEST_PAUSE, groups * PAUSE_FOR_EACH_GROUP))
                await self._event_came.wait()
