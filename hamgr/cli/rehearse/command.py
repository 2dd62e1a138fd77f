"""`hamgr rehearse`: chooses faults, lets them happen in a sandbox, and reports."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from hamgr.cli.invocation import DONE, FAILED, WrongUsage
from hamgr.cli.rehearse import report as telling
from hamgr.cli.rehearse.choice import Choice, choice_of
from hamgr.cli.rehearse.junit import junit_xml
from hamgr.cli.rehearse.report import Report
from hamgr.cli.what_if.subject import subject_of
from hamgr.faults.catalogue import in_words
from hamgr.faults.outcome import Times
from hamgr.faults.topology import Topology, topology_of
from hamgr.machine.words import first_few
from hamgr.rehearsal.errors import CannotRehearse, RehearsalFailed
from hamgr.rehearsal.plan import Plan, plan_of
from hamgr.rehearsal.rehearsal import Rehearsal
from hamgr.rehearsal.verdict import Result
from hamgr.what_if.pool import SimulationError
from hamgr.what_if.times import completed

_LOGS_SHOWN, _LAST_LINES = 2, 15


def rehearse(args: argparse.Namespace) -> int:
    subject = subject_of(args)
    topology, times = topology_of(subject.config), completed(subject.config, subject.times)
    try:
        plan = plan_of(topology, times, args.real, args.prepare)
        if args.report is not None and args.report.exists() and any(args.report.iterdir()):
            raise WrongUsage(f"--report: found {args.report} with files in it, allowed a new or an empty directory")
        choice = choice_of(args, topology, times)
    except CannotRehearse as error:
        raise WrongUsage(str(error)) from None
    except SimulationError as error:
        print(f"hamgr rehearse: {error}", file=sys.stderr)
        return FAILED
    notes = (*subject.notes, *_assumed(subject.times, plan))
    report = Report(plan, str(subject.config.path), choice.words, choice.seed, notes, args.accept_foretold)
    if args.dry_run:
        return _show(report, choice, args.json)
    if args.report is not None:
        args.report.mkdir(parents=True, exist_ok=True)
    try:
        _run(args, report, topology, choice)
    except KeyboardInterrupt:
        report.ended_early = "it was interrupted"
        _finish(args, report)
        raise
    _finish(args, report)
    return DONE if report.passed else FAILED


def _assumed(known: Times, plan: Plan) -> list[str]:
    groups = [name for name, cast in plan.casts.items() if cast.dies and not cast.real]
    guessed = [name for name in groups if name not in known.start or name not in known.stop]
    guessed += [device.name for device in plan.devices if device.name not in known.fence]
    options = "--start-time, --stop-time and --fence-time"
    return [f"the times of {first_few(guessed, 4)} are assumed; {options} set them"] if guessed else []


def _show(report: Report, choice: Choice, as_json: bool) -> int:
    faults = [one.faults for one in choice.foretold]
    if as_json:
        planned = [[str(fault) for fault in some] for some in faults]
        print(json.dumps({"stand_ins": list(report.plan.notes), "seed": report.seed, "planned": planned}))
    else:
        print(telling.head(report), *(f"{at}. {in_words(some)}" for at, some in enumerate(faults, 1)), sep="\n")
    return DONE


def _run(args: argparse.Namespace, report: Report, topology: Topology, choice: Choice) -> None:
    """With --json, the progress goes to standard error."""
    progress = sys.stderr if args.json else sys.stdout
    print(telling.head(report), file=progress, flush=True)
    try:
        with Rehearsal(topology, report.plan) as rehearsal:
            for number, foretold in enumerate(choice.foretold, 1):
                result = rehearsal.run(foretold)
                _keep_logs(args.report, str(number), result.trial.logs)
                report.results.append(Result(foretold, replace(result.trial, logs={})))
                print(telling.trial(number, result), file=progress, flush=True)
                _keep(args.report, replace(report, ended_early="it was killed, or it still runs"))
    except RehearsalFailed as error:
        report.ended_early = str(error)
        _keep_logs(args.report, str(len(report.results) + 1), error.logs)
        # The log of a node that the error names comes first.
        logs = sorted(error.logs.items(), key=lambda log: f" {log[0].removesuffix('.log')} " not in report.ended_early)
        for name, text in logs[:_LOGS_SHOWN]:
            print(f"--- {name}", *text.splitlines()[-_LAST_LINES:], sep="\n", file=sys.stderr)


def _finish(args: argparse.Namespace, report: Report) -> None:
    print(json.dumps(telling.as_json(report)) if args.json else telling.summary(report))
    _keep(args.report, report)


def _keep(directory: Path | None, report: Report) -> None:
    if directory is not None:
        (directory / "report.txt").write_text(telling.as_text(report), "utf-8")
        (directory / "report.json").write_text(json.dumps(telling.as_json(report), indent=1) + "\n")
        (directory / "junit.xml").write_text(junit_xml(report), "utf-8")


def _keep_logs(directory: Path | None, trial: str, logs: Mapping[str, str]) -> None:
    if directory is not None:
        (directory / "logs" / trial).mkdir(parents=True, exist_ok=True)
        for name, text in logs.items():
            (directory / "logs" / trial / name).write_text(text, "utf-8")
