"""Records each daemon of a simulated run as hamgrd does, and replays its bytes in another process.

The proof does not rest on the recording's own checks: a hash over the `repr` of all effects must come out
the same. The other process has another PYTHONHASHSEED, so the order of a set must not matter.
"""

from __future__ import annotations

import hashlib
import multiprocessing
import multiprocessing.pool
import os
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from hamgr.core.effects import Effect
from hamgr.core.events import Event, PacketReceived
from hamgr.core.node import Node
from hamgr.replay.packing import Packer
from hamgr.replay.player import Unfit, Verdict, play
from hamgr.replay.reading import segments
from hamgr.replay.tape import Tape
from hamgr.replay.witness import Result, Witness

SEGMENT = 20_000
"""Bytes for each node of the cluster: a checkpoint about every ten seconds."""

LAG = 20
"""Steps that the tape is behind, as in hamgrd. So the node goes on while its checkpoint is encoded."""


@dataclass(frozen=True, slots=True)
class Recorded:
    """One life of a daemon. digest: of what it took and did."""

    name: str
    data: bytes
    digest: str


@dataclass(frozen=True, slots=True)
class Replayed:
    """wrong: "" if the life came out the same."""

    steps: int
    checkpoints: int
    wrong: str


class Lives:
    """Its `record` is the `Recording` of a run."""

    def __init__(self) -> None:
        self._lives: list[_Life] = []

    def record(self, node: Node) -> Callable[[float, Event], list[Effect]]:
        self._lives.append(_Life(node))
        return self._lives[-1].step

    def recorded(self) -> list[Recorded]:
        return [found for life in self._lives if (found := life.end()).data]


class _Life:
    def __init__(self, node: Node) -> None:
        self._witness = Witness(node)
        self._tape = Tape(self._witness, node, SEGMENT * len(node.spec.nodes))
        self._packer: Packer | None = None
        self._data = bytearray()
        self._hash = hashlib.blake2b(digest_size=16)

    def step(self, now: float, event: Event) -> list[Effect]:
        if isinstance(event, PacketReceived):
            # A daemon decodes each packet anew, and the core can tell that from the same object over two links.
            event = replace(event, packet=replace(event.packet, body=replace(event.packet.body)))
        if self._tape.is_full:
            self._tape.cut()
        if len(self._witness.steps) >= LAG:
            self._write()
        try:
            return self._witness.step(now, event)
        finally:
            self._hash.update(_told(*self._witness.steps[-1]))

    def end(self) -> Recorded:
        while self._tape.has_more:
            self._write()
        me = self._witness.node.me
        return Recorded(f"{me.name}, life {me.incarnation:x}", bytes(self._data), self._hash.hexdigest())

    def _write(self) -> None:
        piece = self._tape.piece(0.0)
        if piece.begins or self._packer is None:
            self._data += self._packer.end() if self._packer else b""
            self._packer = Packer()
        self._data += self._packer.pack(piece.lines)


def _told(now: float, event: Event, result: Result) -> bytes:
    return f"{now!r}{type(event).__name__}{result!r}".encode()


def replay(life: Recorded) -> Replayed:
    found, steps, checkpoints = hashlib.blake2b(digest_size=16), 0, 0
    with tempfile.NamedTemporaryFile(prefix="hamgr-replay-") as file:
        file.write(life.data)
        file.flush()
        try:
            for segment in segments(Path(file.name)):
                checkpoints += 1
                for played in play(segment):
                    step, steps = played.step, steps + 1
                    found.update(_told(step.now, step.event, played.result))
                    if played.verdict is not Verdict.SAME:
                        wrong = f"{life.name}: step {step.number} differs: {step.event!r} gave {played.result!r}"
                        return Replayed(steps, checkpoints, wrong)
        except Unfit as error:
            return Replayed(steps, checkpoints, f"{life.name}: {error}")
    return Replayed(steps, checkpoints, "" if found.hexdigest() == life.digest else f"{life.name}: another hash")


def other_processes(count: int) -> multiprocessing.pool.Pool:
    """They hash strings in another way than this one."""
    before = os.environ.get("PYTHONHASHSEED")
    os.environ["PYTHONHASHSEED"] = "2" if before == "1" else "1"
    try:
        return multiprocessing.get_context("spawn").Pool(count)
    finally:
        if before is None:
            del os.environ["PYTHONHASHSEED"]
        else:
            os.environ["PYTHONHASHSEED"] = before
