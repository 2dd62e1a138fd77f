"""What `hamgr config push` asks: a configuration goes to every node, each checks it, and all switch to it or none.

This handler carries the text and judges it; that all switch or none is the core's part (`hamgr.core.requests.pushing`).
Who was not there is brought the text later (`hamgr.core.votes.catchup`), and takes it without a judgement of what
changes.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass, replace

from hamgr.admin.chunks import MOST_PARTS, Chunks, Incoming, TooLong, pack
from hamgr.admin.peer_requests import Links
from hamgr.admin.push_warnings import warnings_here, worded
from hamgr.admin.running_node import RunningNode
from hamgr.config.advice.warnings import warnings
from hamgr.config.change.difference import Change, change, impossible
from hamgr.config.change.switch_config import keep_running_text, unwritable
from hamgr.config.local import check_local
from hamgr.config.model import Config
from hamgr.config.portable import portable
from hamgr.config.problems import ConfigError, Problem
from hamgr.config.toml import digest, parse
from hamgr.core.effects import StagedRecord
from hamgr.core.electorate import ARBITER
from hamgr.core.events import ConfigStaged, Verb
from hamgr.core.messages import ConfigPart, ConfigVerdict, Packet
from hamgr.links.envelope import Envelope
from hamgr.machine.words import GONE, in_state
from hamgr.resources.first_probe import first_look, new_groups
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.state.writer import Writer

log = logging.getLogger(__name__)

REPEAT = 1.5
"""Seconds after which a part that was not acknowledged is sent again: a slow line needs about one for both ways."""

AGAIN = 60.0
"""Seconds after which a node that did not take what it missed is brought it again."""

PATIENCE = 45.0
"""Seconds without any progress after which a node is given up."""

LONGEST_PROBLEMS = 1500
"""Characters of one node's problems that go back over a slow line."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """What one node says of a configuration. problems: none when it is good. notes: what will happen there."""

    node: str
    problems: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Staged:
    """digest: "" when it could not even be read."""

    digest: str
    verdicts: tuple[Verdict, ...]


class PushHandler:
    """One node's part of all pushes: those that begin here, and those that come from others."""

    def __init__(
        self,
        config: Config,
        node: str,
        core: RunningNode,
        links: Links,
        disk: Writer,
        envelope: Envelope,
        tell: Callable[[str], None] = log.warning,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """tell: the operators, of what keeps a node from taking what it missed."""
        self._config = config
        self._node = node
        self._core = core
        self._links = links
        self._disk = disk
        self._envelope = envelope
        self._tell = tell
        self._clock = clock
        self._pushes = itertools.count(1)
        self._incoming: dict[str, tuple[int, Incoming]] = {}
        """Sender -> its life, and its newest text."""
        self._judged: dict[str, ConfigVerdict] = {}
        """Sender -> what was said of that text."""
        self._answers: dict[tuple[str, int], asyncio.Queue[ConfigVerdict]] = {}
        self._changes: dict[str, Change] = {}
        self._refused: dict[tuple[str, int], tuple[float, tuple[str, ...]]] = {}
        """Node, with its life -> when it did not take what was brought, and why."""
        self._bringing: set[str] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    # -- a push that begins here --------------------------------------------------------------------------------

    async def stage(self, text: bytes, check_only: bool) -> Staged:
        """Have every node check it, and keep it (not with check_only)."""
        try:
            text, new = await asyncio.to_thread(portable, text, self._config.path, RESOURCE_KINDS)
            chunks = await self._pack(text, check_only)
        except ConfigError as error:
            return Staged("", (Verdict(self._node, tuple(map(str, error.problems))),))
        except TooLong as error:
            return Staged("", (Verdict(self._node, (str(error),)),))
        self._changes = {new.digest: change(self._config, new)}
        nodes = {node.name: node for node in self._core.status().nodes}
        removed = self._changes[new.digest].removed
        own, *others = await asyncio.gather(
            self._judge_and_keep(text, check_only),
            *(
                self._deliver(name, node.incarnation, node.state, name in removed, chunks)
                for name, node in nodes.items()
                if name != self._node
            ),
        )
        # Each node would say the same of the text itself, so this node alone says it.
        of_text = worded(await asyncio.to_thread(warnings, new))
        return Staged(new.digest, (replace(own, warnings=(*of_text, *own.warnings)), *others))

    async def switch(self, digest_of_text: str, operator: str) -> tuple[bool, str]:
        """Ask the cluster to switch to what was staged: done, and a sentence."""
        found = self._changes.get(digest_of_text)
        if found is None:
            return False, "this configuration was not staged here last: push it again"
        node = "".join((*found.added, *found.removed)) or (ARBITER if found.without_arbiter else "")
        return await self._core.ask(Verb.PUSH, node, "", operator, digest_of_text)

    async def _pack(self, text: bytes, check_only: bool) -> Chunks:
        """In a thread: the first time it loads a cryptographic library, and heartbeats can't wait for that."""
        return await asyncio.to_thread(pack, next(self._pushes), text, check_only, self._envelope.close)

    async def _deliver(self, name: str, life: int, state: str, removed: bool, chunks: Chunks) -> Verdict:
        it_is = in_state("it", state)
        if state in GONE and removed:
            return Verdict(name, notes=(f"{it_is}, and this push removes it",))
        if state in GONE and not self._config.spec.two_node:
            return Verdict(name, notes=(f"{it_is}: it gets the file when it is back",))
        if state in GONE:
            why = "with two nodes and no arbiter, both must be there for a push"
            return Verdict(name, (f"{it_is}: {why}",))
        if state in ("dead", "unseen"):
            how = f"start hamgrd there, or make sure that it is off: hamgr fence {name}, or hamgr fence ack {name}"
            return Verdict(name, (f"{it_is}, and may be running something: {how}",))
        return await self._carry(name, life, chunks)

    async def _carry(self, name: str, life: int, chunks: Chunks) -> Verdict:
        parts = chunks.plain
        key = (name, parts[0].push)
        answers = self._answers[key] = asyncio.Queue()
        taken, patience = 0, PATIENCE
        try:
            while patience > 0:
                self._links.send(name, life, parts[min(taken, len(parts) - 1)])
                try:
                    async with asyncio.timeout(REPEAT):
                        answer = await answers.get()
                        while answer.taken <= taken and not answer.judged:
                            answer = await answers.get()
                except TimeoutError:
                    patience -= REPEAT
                    present = self._life(name)
                    if present not in (0, life):
                        life, taken = present, 0  # it started anew, and knows nothing of the parts
                    continue
                if answer.judged:
                    return Verdict(name, answer.problems, answer.notes, answer.warnings)
                taken, patience = answer.taken, PATIENCE
                parts = chunks.closed if answer.opens else chunks.plain
        finally:
            del self._answers[key]
        return Verdict(name, (f"no answer for {PATIENCE:g} s",))

    # -- who missed one -----------------------------------------------------------------------------------------

    def bring(self, name: str, life: int, wanted: str) -> None:
        """Bring a node the text of the file that we run, which has this digest."""
        refused_at, _why = self._refused.get((name, life), (float("-inf"), ()))
        if name not in self._bringing and self._clock() >= refused_at + AGAIN:
            self._bringing.add(name)
            self._spawn(self._bring(name, life, wanted))

    async def _bring(self, name: str, life: int, wanted: str) -> None:
        try:
            text = await asyncio.to_thread(self._config.path.read_bytes)
            if digest(text) != wanted:
                raise ValueError(f"{self._config.path} was changed by hand: push it, or put back what hamgrd runs")
            chunks = await self._pack(text, False)
            problems = (await self._carry(name, life, chunks)).problems
        except (OSError, ValueError, TooLong) as error:
            problems = (str(error),)
        finally:
            self._bringing.discard(name)
        _at, told = self._refused.pop((name, life), (0.0, ()))
        if problems:
            self._refused[(name, life)] = (self._clock(), problems)
        if problems and problems != told:
            self._tell(f"{name} missed configuration {wanted}, and does not take it: {'; '.join(problems)}")

    def _life(self, name: str) -> int:
        return next(node.incarnation for node in self._core.status().nodes if node.name == name)

    # -- what comes from others ---------------------------------------------------------------------------------

    def takes(self, packet: Packet) -> bool:
        """Is the packet this handler's? If so, it is dealt with."""
        match packet.body:
            case ConfigPart() as part:
                self._part(packet.sender, packet.incarnation, part)
            case ConfigVerdict() as verdict:
                queue = self._answers.get((packet.sender, verdict.push))
                if queue is not None:
                    queue.put_nowait(verdict)
            case _:
                return False
        return True

    def _part(self, sender: str, life: int, part: ConfigPart) -> None:
        known_life, incoming = self._incoming.get(sender, (0, Incoming(0, 0, True)))
        if (known_life, incoming.push) != (life, part.push):
            older = known_life == life and part.push < incoming.push
            if older or part.index != 0 or not 0 < part.count <= MOST_PARTS:
                return
            incoming = Incoming(part.push, part.count, part.check_only)
            self._incoming[sender] = (life, incoming)
            self._judged.pop(sender, None)
        if incoming.take(part):
            self._spawn(self._finish(sender, life, incoming))
        else:
            answer = self._judged.get(sender) or ConfigVerdict(incoming.push, len(incoming.parts), opens=True)
            self._links.send(sender, life, answer)

    async def _finish(self, sender: str, life: int, incoming: Incoming) -> None:
        try:
            text = await asyncio.to_thread(incoming.text, self._envelope.open)
            verdict = await self._judge_and_keep(text, incoming.check_only)
        except ValueError as error:
            verdict = Verdict(self._node, (f"the text arrived damaged: {error}",))
        answer = ConfigVerdict(
            incoming.push, incoming.count, True, _cut(verdict.problems), verdict.notes, True, _cut(verdict.warnings)
        )
        if self._incoming.get(sender) == (life, incoming):
            self._judged[sender] = answer
            self._links.send(sender, life, answer)

    # -- on this node -------------------------------------------------------------------------------------------

    async def _judge_and_keep(self, text: bytes, check_only: bool) -> Verdict:
        """Check a configuration as this node's, and have it on disk. What the cluster switched to without us is no
        question anymore: it is taken unless this node could not run it."""
        missed = digest(text) == self._core.missed()
        try:
            # A thread: the checks look at files, and a disk may hang.
            new, problems, found = await asyncio.to_thread(self._judge, text, missed)
        except ConfigError as error:
            return Verdict(self._node, tuple(map(str, error.problems)))
        except OSError as error:
            return Verdict(self._node, (f"it could not be checked: {error}",))
        leaves = self._node in found.removed
        idle = tuple(group.name for group in self._config.groups) if leaves else found.idle
        if not missed:
            problems = [*problems, *self._running(idle, leaves)]
        if not problems and not missed and not leaves:
            problems = await first_look(new, self._node, new_groups(self._config, new, found.idle))
        if problems:
            return Verdict(self._node, tuple(map(str, problems)))
        notes = tuple(f"group {group} restarts, because it gets another resource" for group in found.restarted)
        if leaves:
            notes = ("it leaves the cluster, and its hamgrd ends",)
        risks = () if missed or leaves else await warnings_here(self._config, new, self._node)
        if not check_only:
            staged = digest(text)
            if reason := await self._keep(StagedRecord(staged, idle, text)):
                return Verdict(self._node, (f"it can't be saved: {reason}",))
            self._core.post(ConfigStaged(staged, idle))
        return Verdict(self._node, (), notes, risks)

    def _judge(self, text: bytes, missed: bool) -> tuple[Config, list[Problem], Change]:
        path = self._config.path
        new = parse(text, path, RESOURCE_KINDS)
        found = change(self._config, new)
        problems = [] if missed else impossible(self._config, new)
        if self._node not in found.removed:
            problems += check_local(new, self._node, RESOURCE_KINDS)
        if why := unwritable(path):
            problems.append(Problem(path, "the file", why, "a file that hamgrd can replace"))
        return new, problems, found

    def _running(self, idle: tuple[str, ...], leaves: bool) -> list[Problem]:
        path = self._config.path
        running = [name for name in idle if self._core.active(name)]
        if leaves and running:
            found = f"{', '.join(running)} running on a node that is removed"
            return [Problem(path, f"node.{self._node}", found, f"none (hamgr standby {self._node})")]
        allowed = "such a change only in a stopped group: push it with enabled = false first"
        return [
            Problem(path, f"group.{name}", f"resources that change or go while it runs on {self._node}", allowed)
            for name in running
        ]

    async def _keep(self, record: StagedRecord) -> str:
        """Have it on disk; "" or why that failed."""
        try:
            await asyncio.to_thread(keep_running_text, self._config)
        except OSError as error:
            return str(error)
        done: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self._disk.write(record, lambda reason: None if done.done() else done.set_result(reason))
        return await done

    def _spawn(self, work: object) -> None:
        task = asyncio.ensure_future(work)  # type: ignore[call-overload]
        self._tasks.add(task)
        task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and task.exception() is not None:
            log.error("a push ended unexpectedly", exc_info=task.exception())

    async def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)


def _cut(problems: tuple[str, ...]) -> tuple[str, ...]:
    kept: list[str] = []
    room = LONGEST_PROBLEMS
    for problem in problems:
        if len(problem) > room:
            return (*kept, f"... and {len(problems) - len(kept)} more: run `hamgr check` there to see all")
        kept.append(problem)
        room -= len(problem)
    return tuple(kept)
