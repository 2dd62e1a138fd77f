"""The sentences and the table that `hamgr what-if` prints."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence

from hamgr.cli.what_if.subject import Subject
from hamgr.config.durations import show
from hamgr.core.effects import Kind
from hamgr.faults.catalogue import in_words
from hamgr.faults.outcome import GroupOutcome
from hamgr.machine.words import counted, first_few
from hamgr.what_if.changes import Cure
from hamgr.what_if.harm import Cause, Grade, Harm
from hamgr.what_if.model.record import Line
from hamgr.what_if.present import Present, in_sentences
from hamgr.what_if.table import Case, Row, Section
from hamgr.what_if.times import completed

WIDTH = 118
MOST_LINES = 60
FEW = 4

_HEAD = ("fault", "what stops", "for how long", "why", "cure")

_UNTOLD = {
    kind.value
    for kind in (
        *(Kind.STARTED, Kind.LINK_UP, Kind.NODE_UP, Kind.ARBITER_UP, Kind.VIEW, Kind.VOTE_ASKED, Kind.VOTE_GIVEN),
        *(Kind.VOTE_REFUSED, Kind.NODE_FENCED, Kind.IP_REQUEST, Kind.IP_REQUEST_RESP, Kind.TAKEOVER_WAITS),
        Kind.GROUP_STARTED,
    )
}


def seconds(time: float) -> str:
    return f"{time:.2f} s" if time < 1 else f"{time:.1f} s" if time < 100 else f"{time:.0f} s"


def wrapped(text: str, indent: str = "") -> str:
    further = " " * (len(indent) or 2)
    return textwrap.fill(text, WIDTH, initial_indent=indent, subsequent_indent=further, break_on_hyphens=False)


def heading(subject: Subject, groups: Sequence[GroupOutcome]) -> Iterator[str]:
    """Which state and which times the answer rests on. groups: as they run before any fault."""
    config, present = subject.config, subject.present
    owners = Present(owners={one.group: one.before for one in groups if one.before})
    state = [*in_sentences(owners), *(f"{one.group} does not run" for one in groups if not one.before)]
    state += [one for one in in_sentences(present) if one not in in_sentences(Present(owners=present.owners))]
    source = "as it runs now" if subject.running else f"from {config.path} alone, with all nodes well"
    yield wrapped(f"Cluster {config.spec.name}, {source}: {first_few(state, 20) or 'it has no groups'}.")
    yield from (wrapped(f"Note: {note}.") for note in subject.notes)
    moved = [one.group for one in groups if present.owners.get(one.group, one.before) != one.before]
    if moved:
        yield wrapped(f"Note: {first_few(moved, FEW)} would not stay where it runs now, even without a fault.")
    for origin, times in times_by_origin(subject).items():
        if times:
            told = [f"{what} {show(round(time, 3))}" for what, time in times.items()]
            yield wrapped(f"Times {origin}: {first_few(told, 12)}.")


def times_by_origin(subject: Subject) -> dict[str, dict[str, float]]:
    """Such as {"measured": {"start of web": 0.4}}."""
    found: dict[str, dict[str, float]] = {"given": {}, "measured": {}, "assumed": {}}
    times = completed(subject.config, subject.times)
    for what, words in (("start", "start of"), ("stop", "stop of"), ("fence", "fencing by")):
        for name, time in getattr(times, what).items():
            is_given, is_measured = (name in getattr(one, what) for one in (subject.given, subject.measured))
            found["given" if is_given else "measured" if is_measured else "assumed"][f"{words} {name}"] = time
    found["assumed" if subject.given.boot is None else "given"]["boot"] = times.boot or 0.0
    return found


def told(story: Iterable[Line]) -> list[Line]:
    """What a reader wants of it. What several nodes say, or one says again and again, comes once."""
    seen: set[str] = set()
    found = []
    for line in story:
        if line.kind not in _UNTOLD and (line.text not in seen or (line.group and line.kind != Kind.HEALTH.value)):
            seen.add(line.text)
            found.append(line)
    return found


def story(case: Case) -> Iterator[str]:
    verdict = case.verdict
    yield wrapped(f"If {'; and '.join(fault.meaning for fault in verdict.faults)}:")
    lines = told(verdict.run.story)
    for line in lines[:MOST_LINES]:
        yield wrapped(f"[{line.who}] {line.text}" if line.who else line.text, f"{line.at:9.2f} s  ")
    if not lines:
        yield "  hamgr has nothing to do."
    if len(lines) > MOST_LINES:
        yield f"  ... and {len(lines) - MOST_LINES} more lines, which --json has"
    yield ""
    yield from map(wrapped, _result(case))
    yield from (wrapped(f"The status then says: {wait}") for wait in verdict.run.waits[: 2 * FEW])
    yield from (wrapped(f"Cure: {cure.weakness}. {cure.advice}.") for cure in case.cures)


def _result(case: Case) -> Iterator[str]:
    run, harms = case.verdict.run, case.verdict.harms
    after = {one.group: one.after for one in run.groups}
    for harm in harms[: 5 * FEW]:
        name = harm.subject
        if harm.grade is Grade.TWO_OWNERS:
            yield f"{name} runs on two nodes at once, which can destroy its data: {harm.cause.value}."
        elif harm.grade is Grade.OUTAGE:
            yield f"{name} is down for {seconds(harm.seconds)}, and then serves on {after[name]}."
        elif harm.grade is Grade.FENCED:
            yield f"{name} is fenced although it works: {harm.cause.value}."
        else:
            yield f"{name} stays down: {harm.cause.value}."
    if len(harms) > 5 * FEW:
        yield f"... and {len(harms) - 5 * FEW} more, which --json has."
    if all(harm.is_of_node for harm in harms):
        yield "No group stops."
    if needs_human(harms):
        yield "A human must come."
    elif harms:
        yield "The groups need no human."


def needs_human(harms: Iterable[Harm]) -> bool:
    return any(harm.grade >= Grade.BEYOND for harm in harms)


def table(rows: Sequence[Row]) -> Iterator[str]:
    numbers = {cure: n for n, cure in enumerate(dict.fromkeys(one for row in rows for one in row[0].cures), 1)}
    for section in Section:
        if own := [_cells(row, numbers) for row in rows if row[0].section is section]:
            yield from ("", f"{section.value}:", *_aligned([_HEAD, *own]))
    if numbers:
        yield from ("", "Cures, each of which was tried in the simulator:")
        yield from (wrapped(f"{one.weakness}. {one.advice}.", f"{n:3}. ") for one, n in numbers.items())
    if any(row[0].news[0].cause is Cause.NO_CLIENTS for row in rows):
        yield from ("", "Clients reach an address through one switch. Only a bond over two switches mends that.")


def _aligned(lines: Sequence[Sequence[str]]) -> Iterator[str]:
    """Without the columns that have only their head."""
    columns = [column for column in zip(*lines, strict=True) if any(column[1:])]
    widths = [max(map(len, column)) for column in columns]
    return ("  " + "  ".join(map(str.ljust, line, widths)).rstrip() for line in zip(*columns, strict=True))


def _cells(row: Row, numbers: Mapping[Cure, int]) -> tuple[str, str, str, str, str]:
    """All but the cure are those of its worst case."""
    case, worst = row[0], row[0].news[0]
    fault = in_words(case.verdict.faults) + (f" (+{len(row) - 1})" if row[1:] else "")
    groups = [harm for harm in case.news if not harm.is_of_node]
    stopped = [harm.subject for harm in groups if needs_human([harm]) == needs_human(groups)]
    why = "" if worst.grade is Grade.OUTAGE else worst.cause.value
    if worst.is_of_node:
        why = f"{worst.subject} is fenced: {why}"
    elif len({harm.cause for harm in groups if harm.grade is worst.grade}) > 1:
        why += ", ..."
    elif worst.grade is Grade.BEYOND:
        why += "".join(f"; {harm.subject} is fenced" for harm in case.mended if harm.is_of_node)
    cure = ", ".join(map(str, sorted(numbers[one] for one in case.cures)))
    cure += " (in part)" if cure and not case.is_mended else ""
    return fault, _some(stopped) or "nothing", _how_long(groups), why, cure


def _some(names: Sequence[str]) -> str:
    return ", ".join(names) if len(names) <= 3 else f"{names[0]} and {len(names) - 1} more"


def _how_long(harms: Sequence[Harm]) -> str:
    if needs_human(harms):
        return "until you come"
    return seconds(max(harm.seconds for harm in harms)) if harms else "-"


def summary(singles: int, pairs: int, cases: Sequence[Case]) -> str:
    harmless = singles - sum(len(case.verdict.faults) == 1 for case in cases)
    text = f"{harmless} of {counted(singles, 'single fault')} do no harm."
    if pairs:
        no_worse = pairs - sum(len(case.verdict.faults) == 2 for case in cases)
        text += f" {no_worse} of {pairs} pairs are no worse than one of their halves."
    return wrapped(
        f"{text} A row shows its worst case, and (+N) counts others like it. `hamgr what-if FAULT` tells the story."
    )
