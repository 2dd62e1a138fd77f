"""Fetches the reports of all nodes over the cluster's links, and hands this node's report to the others."""

from __future__ import annotations

import asyncio
import base64
import json
import os
import sys
import time
from collections.abc import AsyncGenerator

from google.protobuf.message import DecodeError

from hamgr import __version__
from hamgr.admin.failures import CallFailed, Reason
from hamgr.admin.parcels import Parcels
from hamgr.admin.report.job import LINES, MOST_BYTES, MOST_LINES, Job
from hamgr.config.model import Config
from hamgr.fencing.process import AgentNotRun, run_process
from hamgr.links.envelope import Keyring
from hamgr.v1 import admin_pb2 as pb

TOPIC = "report"

GATHERING, FETCHING = 60.0, 300.0
"""Seconds in which a node must have gathered its report, and in which it must have arrived."""

HELD = 120.0
"""Seconds after a peer's last question for which its report stays in memory."""

POLL = 0.2
ATTEMPTS = 10


class NoReport(Exception):
    """The text says why."""


class ReportHandler:
    def __init__(self, config: Config, node: str, parcels: Parcels, ring: Keyring) -> None:
        self._config, self._node, self._parcels, self._ring = config, node, parcels, ring
        self._one_process = asyncio.Lock()
        self._busy = False
        self._held: dict[str, tuple[int, asyncio.Task[bytes | str]]] = {}
        """By peer: the number of its report, and the encrypted bytes or why there are none."""
        self._timers: dict[str, asyncio.TimerHandle] = {}
        parcels.serve(TOPIC, self._asked)

    async def close(self) -> None:
        tasks = [task for _, task in self._held.values()]
        for peer in list(self._held):
            self._forget(peer)
        await asyncio.gather(*tasks, return_exceptions=True)

    # -- a report that begins here ------------------------------------------------------------------------------

    async def gather(self, request: pb.ReportRequest) -> AsyncGenerator[pb.NodeReport]:
        """One for each node, as they come. Raises CallFailed."""
        names = self._config.spec.names
        if not set(request.nodes) <= set(names):
            raise CallFailed(Reason.BAD_REQUEST, f"no such node; there are: {', '.join(names)}")
        if self._busy:
            raise CallFailed(Reason.BUSY, f"{self._node} is gathering another report; try again when that is done")
        self._busy = True
        work = [asyncio.create_task(self._closed_of(node, request.lines)) for node in set(request.nodes or names)]
        try:
            for done in asyncio.as_completed(work):
                yield await self._opened(*await done)  # one at a time, for an open report is large
        finally:
            self._busy = False
            for task in work:
                task.cancel()

    async def _closed_of(self, node: str, lines: int) -> tuple[str, bytes | str]:
        try:
            return node, await (self._own(lines, brief=False) if node == self._node else self._fetch(node, lines))
        except (NoReport, DecodeError) as error:
            return node, str(error)

    async def _opened(self, node: str, closed: bytes | str) -> pb.NodeReport:
        if isinstance(closed, str):
            return pb.NodeReport(node=node, problem=closed)
        try:
            return pb.NodeReport.FromString(await self._run(closed=base64.b64encode(closed).decode()))
        except (NoReport, DecodeError) as error:
            return pb.NodeReport(node=node, problem=str(error))

    async def _fetch(self, peer: str, lines: int) -> bytes:
        number, data, until = int.from_bytes(os.urandom(8)), bytearray(), time.monotonic() + FETCHING
        while time.monotonic() < until and len(data) <= MOST_BYTES:
            slow = self._parcels.is_slow(peer)
            question = pb.ReportPartRequest(report=number, lines=lines, brief=slow, offset=len(data))
            answer = await self._parcels.ask(peer, TOPIC, question.SerializeToString(), ATTEMPTS)
            if answer is None and peer in self._parcels.heard():
                raise NoReport("its hamgrd runs, but sends no report. It may be an older version")
            if answer is None:
                raise NoReport(f"{self._node} does not hear its hamgrd")
            part = pb.ReportPart.FromString(answer)
            if part.problem:
                raise NoReport(part.problem)
            data += part.data
            if not part.size:
                await asyncio.sleep(POLL)
            elif len(data) >= part.size:
                return bytes(data)
        raise NoReport(f"its report did not arrive within {FETCHING:g} s")

    # -- what a peer asks for -----------------------------------------------------------------------------------

    def _asked(self, peer: str, data: bytes) -> bytes:
        return self._part(peer, pb.ReportPartRequest.FromString(data)).SerializeToString()

    def _part(self, peer: str, asked: pb.ReportPartRequest) -> pb.ReportPart:
        if peer not in self._held or self._held[peer][0] != asked.report:
            if asked.offset:
                return pb.ReportPart(problem="its hamgrd restarted while it sent the report")
            self._forget(peer)
            self._held[peer] = (asked.report, asyncio.create_task(self._own(asked.lines, asked.brief)))
        else:
            self._timers[peer].cancel()
        self._timers[peer] = asyncio.get_running_loop().call_later(HELD, self._forget, peer)
        task = self._held[peer][1]
        closed = task.result() if task.done() else b""
        if isinstance(closed, str):
            return pb.ReportPart(problem=closed)
        return pb.ReportPart(size=len(closed), data=closed[asked.offset : asked.offset + self._parcels.room(peer)])

    def _forget(self, peer: str) -> None:
        if peer in self._held:
            self._held.pop(peer)[1].cancel()
            self._timers.pop(peer).cancel()

    # -- the process --------------------------------------------------------------------------------------------

    async def _own(self, lines: int, brief: bool) -> bytes | str:
        config = self._config
        job = Job(
            node=self._node,
            config=str(config.path),
            state_dir=str(config.state_dir),
            admin_socket=str(config.admin_socket),
            log_file=str(config.log_file or ""),
            lines=min(lines or LINES, MOST_LINES),
            brief=brief,
            pid=os.getpid(),
            version=__version__,
            running_text=config.text.decode("latin-1"),
        )
        try:
            return await self._run(job=job._asdict())
        except NoReport as error:
            return str(error)

    async def _run(self, **order: object) -> bytes:
        keys = {number: key.secret.hex() for number, key in self._ring.keys.items()}
        given = json.dumps({**order, "keys": keys, "active": self._ring.active})
        command = ["nice", "-n", "5", sys.executable, "-P", "-m", "hamgr.admin.report.process"]
        try:
            async with self._one_process:
                ended = await run_process(command, given, GATHERING, output_limit=2 * MOST_BYTES)
        except AgentNotRun as error:
            raise NoReport(str(error)) from None
        if ended.code is None:
            raise NoReport(f"the work on {self._node} took longer than {GATHERING:g} s. A disk may hang there")
        if ended.code:
            # The rest of an error's text could hold a secret.
            kind = ended.stderr.strip().rpartition("\n")[2].partition(":")[0][:80]
            raise NoReport(f"the work on {self._node} failed: {kind or f'exit code {ended.code}'}")
        return base64.b64decode(ended.stdout)
