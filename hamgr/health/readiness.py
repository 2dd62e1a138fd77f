"""Finds out, while all is well, what would keep this node from taking over, and has every node know it.

A disk that can't be written, a certificate that ends and an agent that is gone show only when they are needed, unless
somebody looks. Nothing is decided by what is found: it is told (`not-ready`, `ready`), and stands in the status of all
nodes until it is mended.
"""

from __future__ import annotations

import asyncio
import base64
import json
import logging
import pickle
import sys
import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace

from hamgr.config.model import Config
from hamgr.core.effects import Kind, TrialRecord
from hamgr.core.messages import FenceNews, Packet
from hamgr.core.node import Node
from hamgr.core.status import FenceDeviceStatus, Status
from hamgr.fencing.process import AgentNotRun, run_process
from hamgr.health.node_check import missing_files
from hamgr.links.codec import Codec
from hamgr.links.transport import Transport
from hamgr.machine.words import HEARD
from hamgr.state.writer import Writer

log = logging.getLogger(__name__)

LOOK = 10.0
"""Seconds between two trials of the state directory; after each the other nodes are told what is new."""

EARLY_LOOK = 0.5
"""Seconds between two looks for nodes to tell, until the first LOOK: they are only just being heard."""

GLANCE = 5.0
"""Seconds for the look at files after the start."""

FIRST_EXAMINATION = 60.0
"""Seconds after the start. A machine with a new state directory is examined at once."""

EXAMINATION = 3600.0
"""Seconds between two examinations if cluster.fence_check_interval is 0: that spares the devices alone."""

EXAMINED_AGAIN = 300.0
"""Seconds between two examinations while something is wrong: whoever mends it wants to see it."""

PAUSE = 5.0
"""Seconds between two examinations at least: each takes a second of a processor."""

PATIENCE = 300.0
"""Seconds for an examination, which gives way to everything else."""

DISK_PATIENCE = 15.0
"""Seconds for one write."""

PAGE = 4096
"""Bytes."""

REPEAT = 60.0
"""Seconds after which the other nodes are told the same again, since packets get lost."""

MOST, LONGEST = 2, 120
"""Faults, and groups, that are sent to the other nodes, and characters of each: a link may be a serial line."""

DISK = "cluster.state_dir"
MACHINE = "this machine"


class Readiness:
    """Runs from `start` to `close`."""

    def __init__(
        self,
        config: Config,
        node: Node,
        devices: Callable[[], tuple[FenceDeviceStatus, ...]],
        links: Transport,
        writer: Writer,
        codec: Codec,
        tell: Callable[[Kind, str], None],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._config = config
        self._node = node
        self._devices = devices
        self._name = node.name
        self._links = links
        self._writer = writer
        self._codec = codec
        self._tell = tell
        self._clock = clock
        self._faults: dict[str, str] = {}
        """Place in the configuration -> what is wrong with it here."""
        self._theirs: dict[str, tuple[int, FenceNews]] = {}
        """Other node -> its life, and what it said last."""
        self._had_any = False
        self._sent: tuple[FenceNews, dict[str, int]] | None = None
        """What the others were told last, and whom of them."""
        self._sent_at = 0.0
        self._interval = max(PAUSE, config.fence_check_interval or EXAMINATION)
        self._due = clock() + min(FIRST_EXAMINATION, self._interval)
        self._without_arbiter = 0
        """Looks in a row at which this node did not reach the arbiter."""
        self._writing: asyncio.Future[str] | None = None
        """Done when the last trial of the disk is; a disk that hangs is given no more of them."""
        self._hung: asyncio.Future[object] | None = None
        """Done when an examination that hung in the kernel is gone."""
        self._task: asyncio.Task[None] | None = None
        self._examining = asyncio.Lock()
        self.examined = False
        """The last examination came to its end."""

    def start(self) -> None:
        self._task = asyncio.create_task(self._run(), name="readiness")
        self._task.add_done_callback(_ended)

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    @property
    def faults(self) -> Mapping[str, str]:
        """Place in the configuration -> what is wrong with it here, as it was found last."""
        return self._faults

    def added(self, status: Status) -> Status:
        """The status, with what is wrong on each node."""
        said = {
            node.name: news
            for node in status.nodes
            if node.state in HEARD and node.name in self._theirs
            for life, news in [self._theirs[node.name]]
            if life == node.incarnation
        }
        own = self._told()
        nodes = [
            replace(node, unready=own if node.name == self._name else said[node.name].unready or ())
            if node.name == self._name or node.name in said
            else node
            for node in status.nodes
        ]
        leader = said.get(status.coordinator)
        alone = self._node.without_reserve() or (dict(leader.without_reserve) if leader is not None else {})
        return replace(status, nodes=tuple(nodes), without_reserve=alone)

    def takes(self, packet: Packet) -> bool:
        """Note what another node says of itself. The packet is never ours alone."""
        if isinstance(packet.body, FenceNews) and packet.body.unready is not None:
            self._theirs[packet.sender] = (packet.incarnation, packet.body)
        return False

    async def try_disk(self) -> None:
        """A disk that went read-only is noticed before a vote is to be written."""
        # A page takes a moment only; but a disk that is full may have room for one, and not for the next record.
        await self._try_disk(TrialRecord() if DISK in self._faults else TrialRecord(PAGE))

    async def examine(self) -> None:
        """All that `hamgr check --node` looks at, of the configuration that runs."""
        async with self._examining:
            await self._try_disk(TrialRecord())
            found = await self._examined()
        self.examined = found is not None
        if found is not None:
            disk = {DISK: self._faults[DISK]} if DISK in self._faults else {}
            self._found({**found, **disk})
        soon = min(EXAMINED_AGAIN, self._interval)
        self._due = self._clock() + (soon if found is None or self._faults else self._interval)

    async def _glance(self) -> None:
        """Finds missing passwords, certificates and programs. It costs too little to slow a start down."""
        found: Future[dict[str, str]] = Future()
        found.set_running_or_notify_cancel()  # a time-out does not cancel it, so a late result is no error
        # A daemon thread, for a file on a mount that hangs must not keep hamgrd from ending.
        reader = threading.Thread(target=lambda: found.set_result(missing_files(self._config, self._name)), daemon=True)
        with suppress(RuntimeError, TimeoutError):  # no thread, or no answer: the examination finds the same
            reader.start()
            async with asyncio.timeout(GLANCE):
                missing = await asyncio.wrap_future(found)
            self._found(self._faults | missing)

    def report(self) -> None:
        """Tell the other nodes what is wrong here. Of two nodes, one that lacks the arbiter can't take over."""
        spec = self._config.spec
        lost = spec.arbiter and len(spec.names) == 2 and not self._node.arbitration.connected
        self._without_arbiter = self._without_arbiter + 1 if lost else 0
        self._send()

    async def first_look(self) -> None:
        """A node that has to learn its votes is a new machine, and may lack anything."""
        is_new = not self._node.election.initialised
        await self._glance()
        if is_new:
            await self.examine()

    async def _tell_early(self, seconds: float) -> None:
        for _ in range(round(seconds / EARLY_LOOK)):
            await asyncio.sleep(EARLY_LOOK)
            if self._faults:
                self._send()

    async def _run(self) -> None:
        pause = min(LOOK, self._interval)
        async with asyncio.TaskGroup() as beside:
            beside.create_task(self._tell_early(pause))
            await self.first_look()
        while True:
            await self.try_disk()
            if self._clock() >= self._due:
                await self.examine()
            self.report()
            await asyncio.sleep(pause)

    def _told(self) -> tuple[str, ...]:
        return tuple(f"{key}: {text}" for key, text in self._faults.items())

    def _found(self, now: Mapping[str, str]) -> None:
        before, self._faults = self._faults, dict(now)
        for key in [key for key in now if key not in before]:
            self._tell(Kind.NOT_READY, f"{self._name} is not ready to take over: {key}: {now[key]}")
        if gone := sorted(before.keys() - now.keys()):
            rest = f"; still to repair: {', '.join(now)}" if now else f"; {self._name} is ready to take over"
            self._tell(Kind.READY, f"repaired on {self._name}: {', '.join(gone)}{rest}")
        if now.keys() != before.keys():
            self._send()

    def _send(self) -> None:
        """Also that nothing is wrong any more; a node that never had anything to say is silent."""
        alone = list(self._node.without_reserve().items())
        devices = [f"fence device {one.name}: {one.detail}" for one in self._devices() if not one.good]
        told = [*self._told(), *devices]
        if self._without_arbiter > 1:
            told.append(f"{self._name} does not reach the arbiter: see `hamgr status` there")
        self._had_any |= bool(told or alone)
        if not self._had_any:
            return
        said = [_short(text) for text in told[:MOST]]
        if len(told) > MOST:
            said.append(f"and {len(told) - MOST} more: see `hamgr status` there")
        news = FenceNews((), (), tuple(said), tuple((group, _short(why)) for group, why in alone[:MOST]))
        heard = {peer.name: peer.incarnation for peer in self._node.membership.peers.values() if peer.heard}
        now = self._clock()
        if (news, heard) == self._sent and now < self._sent_at + REPEAT:
            return
        self._sent, self._sent_at = (news, heard), now
        for name, life in heard.items():
            self._links.send(name, life, news)

    async def _try_disk(self, record: TrialRecord) -> None:
        fault = await self._write(record)
        others = {key: text for key, text in self._faults.items() if key != DISK}
        self._found({**others, DISK: fault} if fault else others)

    async def _write(self, record: TrialRecord) -> str:
        """Why it can't be written; "" if it can, or if the core has told that it can't.

        The core is not told: it would have this node's groups move, and they run well without the disk.
        """
        known = self._node.disk.failure
        if known:
            return known if DISK in self._faults else ""
        if self._writing is None or self._writing.done():
            self._writing = asyncio.get_running_loop().create_future()
            self._writer.write(record, self._writing.set_result)
        if not (await asyncio.wait({self._writing}, timeout=DISK_PATIENCE))[0]:
            return f"a write has been hanging for {DISK_PATIENCE:g} s: check the disk of {self._config.state_dir}"
        reason = self._writing.result()
        return f"it can't be written ({reason}): this node could not vote" if reason else ""

    async def _examined(self) -> dict[str, str] | None:
        """None when it could not be done."""
        if self._hung is not None and not self._hung.done():
            others = {key: text for key, text in self._faults.items() if key != DISK}
            return {**others, MACHINE: "the check of its files hangs: a disk or a network file system does not answer"}
        facts = (self._config, self._name, self._codec.keys[self._codec.active].print())
        command = ["nice", "-n", "19", sys.executable, "-m", "hamgr.health.node_check"]
        try:
            ended = await run_process(command, base64.b64encode(pickle.dumps(facts)).decode(), PATIENCE)
        except AgentNotRun as error:
            log.warning("this node could not be examined: %s", error)
            return None
        self._hung = ended.left
        try:
            return {str(key): str(text) for key, text in json.loads(ended.stdout).items()}
        except ValueError:
            last = (ended.stderr.strip().splitlines() or ["it did not end in time"])[-1]
            log.warning("this node could not be examined (`hamgr check --node` may show why): %s", last)
            return None


def _short(text: str) -> str:
    return text if len(text) <= LONGEST else f"{text[: LONGEST - 3]}..."


def _ended(task: asyncio.Task[None]) -> None:
    if not task.cancelled() and (error := task.exception()) is not None:
        log.error(
            "this is a fault of hamgr; please report it: this node no longer checks whether it is ready", exc_info=error
        )
