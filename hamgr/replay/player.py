"""Feeds the steps of a segment to a core, and compares what it does with what the recorded one did."""

from __future__ import annotations

import enum
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import get_args

from hamgr.core.events import Event
from hamgr.core.node import Node
from hamgr.replay.checkpoint import restore
from hamgr.replay.reading import Segment, time_of
from hamgr.replay.tape import Checks, decisions_in
from hamgr.replay.values import decode, encode, outline
from hamgr.replay.witness import Result

_EVENTS = get_args(Event)


class Unfit(Exception):
    """A whole line holds what this core does not know."""


class Verdict(enum.Enum):
    SAME = "same"
    REWORDED = "reworded"
    """The same decisions, in other sentences."""
    DIFFERS = "differs"


@dataclass(frozen=True, slots=True)
class Step:
    """As it was recorded. number: in the daemon's life, from 1. at: seconds since 1970. check: None without effects."""

    number: int
    at: float
    now: float
    event: Event
    check: int | None
    decisions: list[object]


@dataclass(frozen=True, slots=True)
class Played:
    step: Step
    result: Result
    verdict: Verdict


def play(segment: Segment) -> Iterator[Played]:
    """It ends with the first step that differs: the later events answer another core. Raises Unfit."""
    with _understood():
        node = restore([row for line in segment.rows for row in json.loads(line)])
    checks = Checks()
    for step in steps_of(segment):
        result = _result(node, step)
        with _understood():
            verdict = _verdict(step, result, None if result == [] else checks.of(result))
        yield Played(step, result, verdict)
        if verdict is Verdict.DIFFERS:
            return


def steps_of(segment: Segment) -> Iterator[Step]:
    """Raises Unfit."""
    assert segment.head is not None
    number = segment.head.step
    for line in segment.steps:
        found = []
        with _understood():
            clock, *steps = decode(line)
            for now, event, *rest in steps:
                if type(event) not in _EVENTS:
                    raise TypeError(f"{type(event).__name__} is no event")
                number += 1
                check, decisions = rest[0] if rest else None, list(rest[1]) if rest[1:] else []
                found.append(Step(number, time_of(clock + now), time_of(now), event, check, decisions))
        yield from found


def has_decisions(segment: Segment) -> bool:
    """Without parsing it: of all effects, a step holds only the decisions."""
    return any(b'["effects.' in line or b'["raised"' in line for line in segment.steps)


def overlaps(segment: Segment, since: float, until: float) -> bool:
    """Whether it may have steps between these times of day. The clock may have been set at any line."""
    for line in segment.steps:
        try:
            clock, first, *others = json.loads(line)
            if clock + first[0] <= until and clock + [first, *others][-1][0] >= since:
                return True
        except (ValueError, TypeError, LookupError, ArithmeticError, RecursionError):
            return True  # `play` says what is wrong with it
    return False


def _result(node: Node, step: Step) -> Result:
    try:
        return node.step(step.now, step.event)
    except Exception as error:
        return error


def _verdict(step: Step, result: Result, check: int | None) -> Verdict:
    decisions = decisions_in(result)
    if check != step.check:
        return Verdict.DIFFERS
    if not decisions and not step.decisions:
        return Verdict.SAME
    recorded, played = encode(step.decisions), encode(decisions)
    if recorded == played:
        return Verdict.SAME
    return Verdict.REWORDED if outline(recorded) == outline(played) else Verdict.DIFFERS


@contextmanager
def _understood() -> Iterator[None]:
    """Around the work on a stranger's values, which can fail in any way."""
    try:
        yield
    except Exception as error:
        raise Unfit(f"{type(error).__name__}: {error!s:.200}") from error
