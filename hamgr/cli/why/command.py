"""`hamgr why`: the cause of an incident, its story, and what waits now."""

from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from typing import NamedTuple

from hamgr.cli import times
from hamgr.cli.invocation import DONE, WrongUsage
from hamgr.cli.why.causes import ORDER, ORDER_TAKES, Subject, first_sentence
from hamgr.cli.why.choosing import NEAR, Span, choose, concerning, distance
from hamgr.cli.why.clocks import aheads, day_of, time_of, when
from hamgr.cli.why.incident import Incident
from hamgr.cli.why.sorting import incidents
from hamgr.cli.why.source import Source, opened
from hamgr.cli.why.story import Story, tell
from hamgr.client import Event, Journal, Status, advice, first_line, waits
from hamgr.machine.words import lasting, local_time
from hamgr.v1 import admin_pb2 as pb

DEPTHS = (4000, 40_000, 0)
"""So many of the newest events are read, until they hold the incident; 0 for all."""

OTHERS = 3
"""Incidents before and after the chosen one that are named."""

AFTERMATH = 86400.0
"""Seconds after an incident in which its lost node has usually come back, and told its side."""

MOST_WAITS = 5


class _Found(NamedTuple):
    journal: Journal
    candidates: list[Incident]
    chosen: Incident | None


def why(args: argparse.Namespace) -> int:
    now = time.time()
    with opened(args) as source:
        subject, span = _question(" ".join(args.words).split(), source, now)
        journal, candidates, chosen = _search(source, subject, span)
        audit = source.audit() if chosen else []
    if journal.problem:
        print(f"hamgr why: warning: {journal.problem}", file=sys.stderr)
    story, others = None, dict[str, list[str]](earlier=[], later=[])
    if chosen is not None:
        at = candidates.index(chosen)
        named = {
            "earlier": [one for one in candidates[:at] if not one.is_routine][-OTHERS:],
            "later": [one for one in candidates[at + 1 :] if one.outages or not one.is_routine][:OTHERS],
        }
        orders = _orders(audit, [chosen, *named["earlier"], *named["later"]], journal.events)
        events = sorted([*journal.events, *orders], key=lambda event: event.time)
        over = max((one.ended for one in candidates[:at] if one.outages and one.ended < chosen.began), default=0.0)
        story = tell(chosen, subject, events, now, over)
        if span is not None and (away := distance(chosen, span)) > 1:
            story.remarks.append(f"This is the nearest incident: it is {lasting(away)} away from that time.")
        others = {key: [first_sentence(one, subject, events, now) for one in some] for key, some in named.items()}
    nothing = "" if story else _nothing(subject, span, journal, now)
    present = list(_present(source.status, subject)) if source.status else []
    if args.json:
        told = asdict(story) if story else asdict(Story(nothing, "", 0.0, [], {}, []))
        print(json.dumps({"found": story is not None, **told, **others, "now": present, "problem": journal.problem}))
        return DONE
    sections = [_lines(story, now) if story else [nothing], story.remarks if story else []]
    titled = (("Later", others["later"]), ("Earlier", others["earlier"][::-1]), ("Now", present))
    sections += [[f"{title}:", *(f"  {line}" for line in lines)] for title, lines in titled if lines]
    print("\n\n".join("\n".join(lines) for lines in sections if lines))
    return DONE


def _question(words: list[str], source: Source, now: float) -> tuple[Subject, Span | None]:
    """A name, a time, or both in either order."""
    words = [word for word in words if word.lower() != "at" or len(words) == 1]
    subject = Subject()
    for at in dict.fromkeys((0, len(words) - 1) if words else ()):
        group = source.group(words[at])
        if group or (node := source.node(words[at])):
            subject = Subject(group=group) if group else Subject(node=node)
            del words[at]
            break
    if not words:
        return subject, None
    typed = " ".join(words)
    if (span := times.span(typed, now)) is not None:
        return subject, span
    if subject != Subject():
        raise WrongUsage(f"found {typed!r} beside {''.join(subject)}, allowed {times.ALLOWED}")
    raise source.unknown(typed, groups=True, nodes=True, otherwise=times.ALLOWED)


def _search(source: Source, subject: Subject, span: Span | None) -> _Found:
    """For a time long ago, the weeks since then are read only if an outage reaches into them."""
    if span is not None and (until := span[1] + AFTERMATH) < time.time():
        found = _search_back(source, subject, span, max(1.0, until))
        if found.chosen is None or all(outage.end for outage in found.chosen.outages.values()):
            return found
    return _search_back(source, subject, span, 0)


def _search_back(source: Source, subject: Subject, span: Span | None, until: float) -> _Found:
    for depth in DEPTHS:
        journal = source.journal(pb.EventsRequest(group=subject.group, with_cluster=True, until=until, last=depth))
        every = incidents(journal.events)
        candidates = concerning(every, subject)
        chosen = choose(candidates, subject, span)
        if not journal.earlier:
            break
        # The oldest outage among these events may have begun before them.
        whole = chosen is None or any(one.ended < chosen.began and one.outages for one in every)
        if span is not None:
            far_enough = journal.events[0].time < span[0] - NEAR
        else:
            far_enough = chosen is not None and (not chosen.is_routine or bool(subject.group and chosen.outages))
        if whole and far_enough:
            break
    return _Found(journal, candidates, chosen)


def _orders(audit: Sequence[pb.AuditEntry], told: Sequence[Incident], events: Sequence[Event]) -> Iterator[Event]:
    """The entries of the audit record around these incidents, as events."""
    clocks = [(incident, aheads(events, incident.began)) for incident in told]
    for entry in audit:
        for incident, ahead in clocks:
            at = entry.time - ahead.get(entry.node, 0.0)
            if incident.began - ORDER_TAKES <= at <= incident.ended + 1:
                source = "" if entry.address == "local" else f" from {entry.address}"
                result = "" if entry.result == "done" else f" ({entry.result})"
                text = f"{entry.who}{source} ordered `{entry.what}`{result}"
                facts = {"who": entry.who, "what": entry.what, "result": entry.result}
                yield Event(0, at, 0.0, entry.node, ORDER, "", "", "", text, facts)
                break


def _nothing(subject: Subject, span: Span | None, journal: Journal, now: float) -> str:
    about = f" of {''.join(subject)}" if subject != Subject() else ""
    if span is not None and span[0] > now:
        return f"{local_time(span[0])} has not come yet."
    around = ""
    if span is not None:
        around = f" around {local_time(span[0])}" if span[1] - span[0] <= 60 else f" on {day_of(span[0])}"
    text = f"No incident{about} is on record{around}."
    if journal.events and not journal.earlier:
        text += f" The record begins {when(journal.events[0].time, now)}."
    return text


def _lines(story: Story, now: float) -> list[str]:
    lines, day = [story.cause, ""], day_of(now)
    width = max((len(step.who) for step in story.steps), default=0)
    for step in story.steps:
        if day_of(step.time) != day:
            day = day_of(step.time)
            lines.append(f"  {day}")
        lines.append(f"  {time_of(step.time)}  {step.who:{width}}  {step.text}")
    return lines


def _present(status: Status, subject: Subject) -> Iterator[str]:
    """What waits now, and what the reader can do."""
    yield first_line(status)
    for group in status.groups:
        if group.name == subject.group and group.owner:
            yield f"{group.name} is {group.state.value} on {group.owner}"
    for lines in (waits(status), advice(status)):
        lines.sort(key=lambda line: subject.group not in line.replace(":", " ").split())
        yield from lines[:MOST_WAITS]
        if len(lines) > MOST_WAITS:
            yield f"... and {len(lines) - MOST_WAITS} more: hamgr status"
