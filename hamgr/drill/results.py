"""What a proof has found, and which of it is news: a fault is told once, and again when it is mended."""

from __future__ import annotations

import enum
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from hamgr.admin.audit.entries import one_line
from hamgr.config.proofs import FAILED, PASSED, SKIPPED
from hamgr.core.effects import Kind
from hamgr.machine.words import first_few
from hamgr.v1 import admin_pb2 as pb

LONGEST_TEXT = 240
"""Bytes of what was found. With the cure behind it, it must fit into an alert."""


class Voice(enum.StrEnum):
    """How a fault is told."""

    ALERT = "alert"
    DOUBT = "doubt"
    """It may be meant. If the calendar finds it at its very first look, it is only a warning."""
    SILENT = "silent"
    """Another part of hamgrd has told it."""


@dataclass(frozen=True, slots=True)
class Fault:
    """key: names it for as long as it lasts, while the figures in its text change."""

    key: str
    text: str
    cure: str
    voice: Voice = Voice.ALERT


@dataclass(frozen=True, slots=True)
class Outcome:
    """Of one proof for one subject. text: what was proven; or, if not `whole`, what could not be looked at."""

    subject: str
    text: str
    faults: tuple[Fault, ...] = ()
    whole: bool = True


def skipped(subject: str, why: str) -> Outcome:
    return Outcome(subject, why, whole=False)


@dataclass(frozen=True, slots=True)
class Entry:
    """The last outcome, from this node. time, found: when it came, and when its faults were seen, in seconds since
    1970. told: key of a fault -> whether by an alert. looked: some outcome was whole."""

    outcome: Outcome
    node: str
    time: float
    found: float
    told: Mapping[str, bool] = field(default_factory=dict)
    looked: bool = False

    def rows(self, proof: str, due: float) -> Iterator[pb.DrillResult]:
        outcome = self.outcome
        same: dict[str, Any] = {"proof": proof, "node": self.node, "subject": outcome.subject, "due": due}
        for fault in outcome.faults:
            yield pb.DrillResult(result=FAILED, text=fault.text, cure=fault.cure, time=self.found, **same)
        if not outcome.whole or not outcome.faults:
            yield pb.DrillResult(result=PASSED if outcome.whole else SKIPPED, text=outcome.text, time=self.time, **same)


def judged(
    proof: str, node: str, before: Entry | None, outcome: Outcome, now: float, *, at_once: bool
) -> tuple[Entry, list[tuple[Kind, str]]]:
    """The new entry, and the events to announce. Unless `at_once`, a fault must be seen twice in a row: somebody may
    be changing a file on one node after the other."""
    before = before or Entry(skipped(outcome.subject, ""), node, now, now)
    told, seen = dict(before.told), {fault.key for fault in before.outcome.faults}
    faults = tuple(replace(fault, text=one_line(fault.text, LONGEST_TEXT)) for fault in outcome.faults)
    news: dict[tuple[Kind, str], list[Fault]] = {}
    for fault in faults:
        doubted = fault.voice is Voice.DOUBT and not before.looked and not at_once
        if fault.key not in told and fault.voice is not Voice.SILENT and (doubted or at_once or fault.key in seen):
            told[fault.key] = not doubted
            news.setdefault((Kind.WARNING if doubted else Kind.DRILL_FAILED, fault.cure), []).append(fault)
    drill = f"drill {proof}" + (f" of {outcome.subject}" if outcome.subject else "")
    events = [(kind, _failed(f"{drill} failed on {node}", alike)) for (kind, _), alike in news.items()]
    if outcome.whole:
        gone = sorted(told.keys() - {fault.key for fault in faults})
        if mended := [key for key in gone if told.pop(key)]:
            rest = f"still to mend: {first_few([fault.key for fault in faults], 3)}" if faults else outcome.text
            events.append((Kind.DRILL_OK, f"{drill} on {node}: mended: {first_few(mended, 3)}; {rest}"))
    # What could not be looked at is not mended.
    kept = not outcome.whole and not faults
    outcome = replace(outcome, faults=before.outcome.faults if kept else faults)
    return Entry(outcome, node, now, before.found if kept else now, told, before.looked or outcome.whole), events


def _failed(drill: str, alike: list[Fault]) -> str:
    more = f" (and {len(alike) - 1} more: see `hamgr drill`)" if len(alike) > 1 else ""
    return f"{drill}: {alike[0].text}{more}. {alike[0].cure}"


def entry_from_json(found: Mapping[str, Any]) -> Entry:
    """Undoes `dataclasses.asdict`. Raises one of `hamgr.drill.shelf.DAMAGED`."""
    outcome = found["outcome"]
    faults = [
        Fault(str(one["key"]), str(one["text"]), str(one["cure"]), Voice(one["voice"])) for one in outcome["faults"]
    ]
    return Entry(
        Outcome(str(outcome["subject"]), str(outcome["text"]), tuple(faults), bool(outcome["whole"])),
        str(found["node"]),
        float(found["time"]),
        float(found["found"]),
        dict(found["told"]),
        bool(found["looked"]),
    )
