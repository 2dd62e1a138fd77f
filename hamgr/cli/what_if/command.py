"""`hamgr what-if`: tells what some faults would do, or prints the table of all."""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from hamgr.cli.invocation import DONE, FAILED, WrongUsage
from hamgr.cli.what_if import document, files, wording
from hamgr.cli.what_if.subject import Subject, subject_of
from hamgr.faults.catalogue import FORMS, FaultError, Verb, parse, single_faults
from hamgr.faults.outcome import GroupOutcome
from hamgr.faults.topology import topology_of
from hamgr.machine.terminal import is_screen, own_escape_codes
from hamgr.machine.words import first_few
from hamgr.what_if import survey, table
from hamgr.what_if.curing import Curing
from hamgr.what_if.pool import Pool, Setting, SimulationError

MOST_SINGLES = 1000
"""A table of more would take ten minutes and longer: each group adds faults, and makes each run slower."""

MOST_NAMES = 16

QUIET, OFTEN = 1.0, 0.2
"""Seconds before the progress is shown, and between two times."""


def what_if(args: argparse.Namespace) -> int:
    words = _without_file(args)
    wants_table = args.all or args.singles
    if words and wants_table:
        raise WrongUsage("name faults, or ask for the table with --all or --singles, but not both")
    subject = subject_of(args)
    setting = Setting(topology_of(subject.config), subject.times, subject.present)
    if not words and not wants_table:
        return _list_faults(args, setting)
    try:
        with _progress() as progress, Pool(progress=progress) as pool:
            runs, curing = survey.Runs(pool, setting), Curing(pool, setting, subject.file.tables, files.kinds())
            lines, facts = _table(args, runs, curing) if wants_table else _story(" ".join(words), runs, curing)
            groups = runs.of([()])[()].groups
    except FaultError as error:
        raise WrongUsage(str(error)) from None
    except SimulationError as error:
        print(f"hamgr what-if: the simulation failed; please report this:\n{error}", file=sys.stderr)
        return FAILED
    print(json.dumps(document.of_subject(subject) | facts()) if args.json else _text(subject, groups, lines))
    return DONE


def _text(subject: Subject, groups: tuple[GroupOutcome, ...], lines: Iterable[str]) -> str:
    return "\n".join((*wording.heading(subject, groups), *lines))


def _without_file(args: argparse.Namespace) -> list[str]:
    """`hamgr check FILE` takes its file without an option, so this does too."""
    words: list[str] = [word for word in args.faults if word.strip()]
    for word in dict.fromkeys(words[:1] + words[-1:]):
        may_be_directory = word in args.faults[:1] or "/" in word
        is_path = word.endswith(".toml") or word.startswith(("/", ".")) or (may_be_directory and os.path.isdir(word))
        if is_path and args.file is None and word not in list(Verb):
            args.file = Path(word)
            words.remove(word)
    return words


Answer = tuple[Iterable[str], Callable[[], document.Document]]


def _story(text: str, runs: survey.Runs, curing: Curing) -> Answer:
    verdict = runs.in_full(parse(runs.setting.topology, text))
    (case,) = table.with_cures([table.Case(verdict, verdict.harms)], curing)
    return ("", *wording.story(case)), lambda: document.of_story(case)


def _table(args: argparse.Namespace, runs: survey.Runs, curing: Curing) -> Answer:
    topology = runs.setting.topology
    singles, pairs = survey.singles(topology), [] if args.singles else survey.pairs(topology)
    if len(singles) > MOST_SINGLES:
        raise WrongUsage(f"found {len(singles)} single faults, allowed {MOST_SINGLES} for a table: name the faults")
    verdicts = runs.verdicts([*singles, *pairs])
    cases = table.with_cures(table.cases_of(verdicts), curing)
    rows = table.rows_of(cases)
    lines = [*wording.table(rows), "", wording.summary(len(singles), len(pairs), cases)]
    if not pairs and not args.singles:
        most = f"{survey.MOST_PAIRED} single faults and {survey.MOST_PAIRED_NODES} nodes"
        lines.append(f"The pairs are left out: hamgr tries them for up to {most}. You can name any pair.")
    return lines, lambda: document.of_table(verdicts, rows)


def _list_faults(args: argparse.Namespace, setting: Setting) -> int:
    faults = single_faults(setting.topology)
    if args.json:
        print(json.dumps({"faults": [{"fault": str(one), "meaning": one.meaning} for one in faults]}))
        return DONE
    print("Name a fault, or several with commas between them, or use --all. This cluster can have these:")
    for verb in Verb:
        if own := [one.words for one in faults if one.verb is verb]:
            form, meaning = FORMS[verb]
            names = (first_few(list(dict.fromkeys(place)), MOST_NAMES) for place in zip(*own, strict=True))
            choices = f": {'; '.join(names)}" if form else ""
            print(wording.wrapped(f"{meaning.format(*form)}{choices}", f"  {' '.join((verb, *form)):27}"))
    return DONE


@contextlib.contextmanager
def _progress() -> Iterator[Callable[[int, int], None]]:
    """A line on the terminal that is gone in the end."""
    due, shown = time.monotonic() + QUIET, False

    def write(text: str) -> None:
        with own_escape_codes():
            print(f"\r\x1b[K{text}", end="", flush=True)

    def show(done: int, asked: int) -> None:
        nonlocal due, shown
        if time.monotonic() >= due and is_screen(sys.stdout):
            due, shown = time.monotonic() + OFTEN, True
            write(f"{done} of {asked} runs that are known so far")

    try:
        yield show
    finally:
        if shown:
            write("")
