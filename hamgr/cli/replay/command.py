"""`hamgr replay`: feeds a recording to the core again, and says whether it decides the same."""

from __future__ import annotations

import argparse
import math
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from hamgr import __version__
from hamgr.cli import node_places
from hamgr.cli.invocation import DONE, FAILED, WrongUsage
from hamgr.cli.replay.limits import Endless, limited
from hamgr.cli.replay.saving import save
from hamgr.cli.replay.showing import Json, Tally, Text
from hamgr.cli.times import moment
from hamgr.machine.terminal import reader_is_gone
from hamgr.machine.words import local_time
from hamgr.replay.classes import CORE
from hamgr.replay.packing import Head
from hamgr.replay.player import Unfit, Verdict, has_decisions, overlaps, play
from hamgr.replay.reading import Segment, Unusable, segments
from hamgr.replay.shelf import FOLDER

INTERRUPTED = 141
"""As after SIGPIPE: the reader had enough, so nobody knows whether the rest is the same."""


def replay(args: argparse.Namespace) -> int:
    since = moment(args.since, time.time()) if args.since else -math.inf
    until = moment(args.until, time.time()) if args.until else math.inf
    if since > until:
        raise WrongUsage(f"--since is {local_time(since)}, and --until is earlier: {local_time(until)}")
    source = _Source(args.file or _own(args), since, until)
    try:
        if args.save:
            return save(args, source)
        return _Replay(source, (Json if args.json else Text)(args.steps), args.all or args.steps).run()
    except Unusable as error:
        raise WrongUsage(str(error)) from None


def _own(args: argparse.Namespace) -> Path:
    config = node_places.configuration(args)
    if args.config is not None:
        os.stat(config)  # a mistyped name must not lead to another node's directory
    folder = node_places.state_dir(config) / FOLDER
    if not folder.exists():
        raise WrongUsage(
            f"this machine has no recording in {folder}; hamgrd makes one unless [events] replay_mb is 0."
            " For another one, name its FILE"
        )
    return folder


class _Source:
    """The segments that have steps in a range of time. It warns of what can't be read."""

    def __init__(self, path: Path, since: float, until: float) -> None:
        self.path, self.since, self.until = path, since, until
        self.warnings: list[str] = []

    def __iter__(self) -> Iterator[tuple[Head, Segment]]:
        begins, found = [], False
        for segment in segments(self.path):
            if segment.damage:
                self.warn(f"{segment.place} is damaged: {segment.damage}. Only what stands before that is used")
            elif not segment.is_closed and not self.path.is_dir():
                self.warn(f"{segment.place} is cut off. Only what is whole is used")
            if segment.head is not None and segment.steps:
                begins.append(segment.head.at)
                if overlaps(segment, self.since, self.until):
                    found = True
                    yield segment.head, segment
        if not begins:
            raise Unusable(f"{self.path} holds no whole step")
        if not found:
            raise Unusable(f"{self.path} has nothing of that time; it begins at {local_time(begins[0])}")

    def warn(self, text: str) -> None:
        if text not in self.warnings:
            self.warnings.append(text)
            sys.stdout.flush()
            print(f"hamgr replay: warning: {text}", file=sys.stderr)


class _Replay:
    def __init__(self, source: _Source, shown: Text | Json, also_idle: bool) -> None:
        self._source, self._shown, self._also_idle = source, shown, also_idle
        self._tally = Tally()
        self._reached = ("", 0, 0)
        """The node, its life, and the number of the last step that was played."""

    def run(self) -> int:
        try:
            for head, segment in self._chosen():
                self._play(head, segment)
                if reader_is_gone():
                    return INTERRUPTED
                if self._tally.difference:
                    break
            if not self._tally.steps:
                raise Unusable(f"{self._source.path}: no step could be replayed")
        except Unusable as error:
            self._shown.give_up(str(error))
            raise
        self._shown.end(self._tally, self._source.warnings)
        return FAILED if self._tally.difference else DONE

    def _chosen(self) -> Iterator[tuple[Head, Segment]]:
        """Idle days would take minutes, and show nothing. The last segment tells where the recording ends."""
        last = None
        for head, segment in self._source:
            self._tally.idle += last is not None
            last = None if self._also_idle or has_decisions(segment) else (head, segment)
            if last is None:
                yield head, segment
        if last is not None:
            yield last

    def _play(self, head: Head, segment: Segment) -> None:
        if head.core != CORE:
            self._source.warn(
                f"hamgr {head.version} with core {head.core} recorded this, and this is hamgr {__version__} with core"
                f" {CORE}. Another core may decide otherwise"
            )
        try:
            with limited() as renew:
                for _ in self._steps(head, segment):
                    renew()
        except Unfit as error:
            cause = "is malformed" if head.core == CORE else "needs the core that recorded it"
            self._source.warn(f"{segment.place} {cause}, and its rest is left out ({error})")
        except Endless as error:
            raise Unusable(f"{segment.place}: {error}") from None

    def _steps(self, head: Head, segment: Segment) -> Iterator[None]:
        """Those before the range are played too: they lead to its first state."""
        inside = False
        for played in play(segment):
            step = played.step
            if inside and step.at > self._source.until:
                return
            inside = inside or self._source.since <= step.at <= self._source.until
            if inside or played.verdict is Verdict.DIFFERS:
                if self._reached != (head.node, head.life, step.number - 1):
                    self._shown.stretch(head, step)
                self._reached = (head.node, head.life, step.number)
                self._tally.count(head, played)
                self._shown.step(head, played)
            yield
