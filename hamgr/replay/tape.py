"""Turns what a witness has noted into the lines of segments, a small piece at a time. It has no clock and no file.

A line of steps is `[clock, step...]`; `clock` plus the time of a step is its time of day. A step is
`[now, event, check, decisions]`, without what it does not have. The check stands for all its effects.
"""

from __future__ import annotations

import enum
import zlib
from collections.abc import Iterator
from typing import NamedTuple

from hamgr import __version__
from hamgr.core.effects import Announce, Exit, Fault, Fence, Kind, SelfFence, StartGroup, StopGroup
from hamgr.core.node import Node
from hamgr.replay.checkpoint import Checkpoint
from hamgr.replay.classes import CORE
from hamgr.replay.packing import FORMAT, HEAD, ROWS, STEPS, Head, line
from hamgr.replay.values import encode, outline
from hamgr.replay.witness import ROUTINE, Result, Witness

PIECE = 8192
"""Bytes that are encoded in one go, in about half a millisecond."""

EFFECT = 200
"""About the bytes of an effect. They are encoded for the check, though they are not kept."""

_GRAVE_EFFECTS = (Fence, SelfFence, StartGroup, StopGroup, Fault, Exit, Exception)
_GRAVE_KINDS = (Kind.NODE_DEAD, Kind.NODE_FENCED, Kind.QUORUM_LOST, Kind.GROUP_FAILED, Kind.SPLIT_BRAIN)


class Worth(enum.IntEnum):
    """How many times as long as an idle segment one is kept."""

    IDLE = 1
    DECISIONS = 30
    INCIDENT = 1000


class Piece(NamedTuple):
    lines: bytes
    worth: Worth = Worth.IDLE
    begins: bool = False
    """It is the first of a segment."""


class Checks:
    """A running hash over the effects of a segment. A step keeps 16 bits of it, since a hash can't be compressed.

    If these miss a difference, the next step with an effect shows it.
    """

    def __init__(self) -> None:
        self._running = 0

    def of(self, result: Result) -> int:
        self._running = zlib.crc32(outline(encode(result)), self._running)
        return self._running & 0xFFFF


def decisions_in(result: Result) -> list[object]:
    return [result] if isinstance(result, Exception) else [one for one in result if type(one) not in ROUTINE]


class Tape:
    """newborn: a node as the witness's was before its first step. length: bytes of steps in a segment, unpacked."""

    def __init__(self, witness: Witness, newborn: Node, length: int) -> None:
        self._witness, self._length = witness, length
        self._checks = Checks()
        self._steps = self._bytes = 0
        self._next: tuple[int, Checkpoint] | None = (0, Checkpoint(newborn))
        """The checkpoint of the next segment, behind so many steps."""
        self._rows: Iterator[list[object]] | None = None

    @property
    def is_full(self) -> bool:
        return self._bytes >= self._length and self._next is None

    @property
    def has_more(self) -> bool:
        """A segment begins only with its first step."""
        return bool(self._witness.steps)

    def cut(self) -> None:
        """The node's next step begins a new segment."""
        self._next = (self._steps + len(self._witness.steps), Checkpoint(self._witness.node))

    def piece(self, clock: float) -> Piece:
        """Only while it `has_more`. clock: the time of day less the node's time."""
        if self._rows is not None:
            return self._some_rows(self._rows)
        if self._next is not None and self._next[0] == self._steps:
            return self._head(self._next[1], clock)
        return self._some_steps(clock)

    def _head(self, checkpoint: Checkpoint, clock: float) -> Piece:
        self._rows, self._next, self._checks, self._bytes = checkpoint.rows(), None, Checks(), 0
        me, at = self._witness.node.me, clock + self._witness.steps[0][0]
        head = Head(FORMAT, __version__, CORE, me.spec.name, me.name, me.incarnation, self._steps, at)
        return Piece(line(HEAD, encode(head._asdict())), begins=True)

    def _some_rows(self, rows: Iterator[list[object]]) -> Piece:
        found, size = [], 0
        for row in rows:
            found.append(encode(row))
            size += len(found[-1])
            if size >= PIECE // 2:  # a row takes longer than a step of its size
                break
        else:
            self._rows = None
        return Piece(line(ROWS, b"[%s]" % b",".join(found)))

    def _some_steps(self, clock: float) -> Piece:
        found, size, worth = [b"%.3f" % clock], 0, Worth.IDLE
        while self._witness.steps and size < PIECE and (self._next is None or self._steps < self._next[0]):
            now, event, result = self._witness.steps.popleft()
            step: list[object] = [now, event]
            if result != []:
                step.append(self._checks.of(result))
                if decisions := decisions_in(result):
                    step.append(decisions)
                    worth = max(worth, *map(_worth, decisions))
                size += 0 if isinstance(result, Exception) else EFFECT * len(result)
            found.append(encode(step))
            size += len(found[-1])
            self._bytes += len(found[-1])
            self._steps += 1
        return Piece(line(STEPS, b"[%s]" % b",".join(found)), worth)


def _worth(decision: object) -> Worth:
    grave = decision.kind in _GRAVE_KINDS if isinstance(decision, Announce) else isinstance(decision, _GRAVE_EFFECTS)
    return Worth.INCIDENT if grave else Worth.DECISIONS
