"""Records each change that this node is asked for. No method waits for a disk or for a peer before it acts."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, TypeVar

from hamgr.admin import roles
from hamgr.admin.audit import wording
from hamgr.admin.audit.entries import (
    DENIED,
    FAILED,
    LOCAL,
    LONGEST_NAME,
    LONGEST_TEXT,
    LONGEST_WHAT,
    REFUSED,
    RUNNING,
    Entries,
    new_id,
    one_line,
)
from hamgr.admin.audit.files import AuditFiles
from hamgr.admin.audit.saving import BATCH, Saving
from hamgr.admin.audit.search import keep_last, matching
from hamgr.admin.audit.sharing import Sharing
from hamgr.admin.failures import CallFailed
from hamgr.admin.parcels import Parcels
from hamgr.admin.redaction import Redaction
from hamgr.admin.roles import Caller
from hamgr.config.model import Config, Role
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")

Reply = TypeVar("Reply")

DENIALS, DENIAL_PERIOD = 10, 60.0
"""So many different denied calls get an entry within so many seconds. One more entry counts the rest."""

READ_PATIENCE = 2.0
"""Seconds for which a search waits for the disk."""

LAST_WRITE = 0.25
"""Seconds for which the end of hamgrd waits for the disk. After a push, the other nodes wait for its restart."""


class Recorder:
    """One node's part of the record. `change` is the hook of the admin service."""

    def __init__(self, config: Config, node: str, incarnation: int, parcels: Parcels) -> None:
        self._node, self._incarnation, self._parcels = node, incarnation, parcels
        self._entries = Entries()
        self._saving = Saving(AuditFiles(config.state_dir), self._entries, self._noted)
        self._sharing = Sharing(self._entries, parcels, self._keep)
        self._redaction = Redaction()
        self._redaction.learn(config)
        self._loaded = asyncio.Event()
        self._tasks: set[asyncio.Task[Any]] = set()
        self._denials: dict[tuple[str, ...], pb.AuditEntry] = {}
        self._denials_until = 0.0

    def start(self) -> None:
        self._saving.start()
        self._tasks |= {asyncio.create_task(self._saving.run(self._loaded)), asyncio.create_task(self._share())}

    async def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._saving.close(LAST_WRITE)

    async def change(
        self, caller: Caller, method: str, request: object, carry_out: Callable[[], Awaitable[Reply]]
    ) -> Reply:
        """Record the request, carry it out, and record its reply. It runs to its end also if the caller hangs up."""
        try:
            roles.check(caller, method)  # before an entry takes room among the changes
        except CallFailed as failure:
            self._denied(caller, method, request, str(failure))
            raise
        if wording.only_looks(request):
            return await carry_out()
        entry = self._entry(caller, method, request, RUNNING)
        self._publish(entry)
        task = asyncio.create_task(self._carry_out(entry, carry_out))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            # Nobody would switch to it, and on a slow link it would get in the way of the next push.
            if isinstance(request, pb.StageConfigRequest) and task.cancel():
                self._end(entry, FAILED, "the caller hung up")
            raise

    async def signalled(self, signal: str, method: str, work: Awaitable[tuple[bool, str]]) -> None:
        """Record what a signal does in place of this method. work: gives done, and a sentence."""
        entry = self._entry(Caller(signal, Role.ADMIN), method, None, RUNNING)
        self._publish(entry)
        done, text = await work
        self._end(entry, *wording.outcome(pb.Answer(done=done, text=text)))

    def _denied(self, caller: Caller, method: str, request: object, why: str) -> None:
        if time.monotonic() >= self._denials_until:
            self._denials, self._denials_until = {}, time.monotonic() + DENIAL_PERIOD
        entry = self._entry(caller, method, request, DENIED)
        key: tuple[str, ...] = (entry.who, entry.address, entry.what)
        if key not in self._denials and len(self._denials) >= DENIALS:
            key, why = (), "too many denied calls: this entry also counts those of other callers in this minute"
        first = self._denials.setdefault(key, entry)
        first.ended = entry.time
        if first is entry:
            entry.text = one_line(why, LONGEST_TEXT)
            self._publish(entry)
        else:
            first.repeats += 1
            first.revision += 1
            self._keep(first)  # the peers fetch the count at their next comparison

    async def search(self, wanted: pb.AuditRequest) -> pb.AuditRecord:
        found = pb.AuditRecord()
        try:
            async with asyncio.timeout(READ_PATIENCE):
                await self._loaded.wait()
                await self._saving.take_notes()
            found.problem = self._saving.problem
        except OSError:
            found.problem = f"the disk of {self._node} fails or hangs; entries may be missing"
        packed, lives = self._entries.packed(), {**self._parcels.heard(), self._node: self._incarnation}
        for start in range(0, len(packed), BATCH):
            found.entries.extend(matching(packed[start : start + BATCH], wanted, lives))
            await asyncio.sleep(0)
        return keep_last(found, wanted.last)

    async def _share(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(READ_PATIENCE):
                await self._loaded.wait()
        await self._sharing.run()

    def _entry(self, caller: Caller, method: str, request: object, result: str) -> pb.AuditEntry:
        now = time.time()
        return pb.AuditEntry(
            id=new_id(now, self._entries.highest),
            time=now,
            node=self._node,
            incarnation=self._incarnation,
            who=one_line(caller.name, LONGEST_NAME),
            role=caller.role,
            address=one_line(caller.address or LOCAL, LONGEST_NAME),
            what=one_line(wording.what(method, request, self._node), LONGEST_WHAT),
            result=result,
        )

    async def _carry_out(self, entry: pb.AuditEntry, call: Callable[[], Awaitable[Reply]]) -> Reply:
        try:
            reply = await call()
        except CallFailed as failure:
            self._end(entry, REFUSED, str(failure))
            raise
        except Exception as error:
            self._end(entry, FAILED, f"the call ended with {type(error).__name__}")
            raise
        self._end(entry, *wording.outcome(reply))
        return reply

    def _end(self, entry: pb.AuditEntry, result: str, text: str) -> None:
        entry.revision += 1
        entry.result, entry.ended = result, time.time()
        entry.text = one_line(self._redaction.scrub(text[: 8 * LONGEST_TEXT]), LONGEST_TEXT)
        self._publish(entry)

    def _noted(self, entry: pb.AuditEntry) -> None:
        entry.node = self._node  # a command knows only the host name
        self._publish(entry)

    def _publish(self, entry: pb.AuditEntry) -> None:
        if not self._keep(entry):
            return
        self._sharing.tell(entry)
        if entry.result != RUNNING:
            log.info("audit: %s (%s): %s: %s", entry.who, entry.address, entry.what, entry.result)

    def _keep(self, entry: pb.AuditEntry) -> bool:
        if is_new := self._entries.keep(entry):
            self._saving.save(entry)
        return is_new
