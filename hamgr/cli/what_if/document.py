"""The JSON of `hamgr what-if`."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

from hamgr.cli.what_if import wording
from hamgr.cli.what_if.subject import Subject
from hamgr.faults.catalogue import in_words
from hamgr.what_if.changes import Cure
from hamgr.what_if.harm import Harm, Verdict
from hamgr.what_if.present import in_sentences
from hamgr.what_if.survey import Faults
from hamgr.what_if.table import Case, Row

Document = dict[str, Any]


def of_subject(subject: Subject) -> Document:
    return {
        "cluster": subject.config.spec.name,
        "file": str(subject.config.path),
        "running": subject.running,
        "state": in_sentences(subject.present),
        "notes": list(subject.notes),
        "times": wording.times_by_origin(subject),
    }


def of_story(case: Case) -> Document:
    return of_case(case) | {"story": [dataclasses.asdict(line) for line in case.verdict.run.story]}


def of_case(case: Case) -> Document:
    verdict, run = case.verdict, case.verdict.run
    return {
        "faults": in_words(verdict.faults),
        "human": wording.needs_human(verdict.harms),
        "groups": [dataclasses.asdict(group) for group in run.groups],
        "fenced": sorted(run.fenced),
        "waits": list(run.waits),
        "harms": [_of_harm(harm, case) for harm in verdict.harms],
        "cures": list(map(_of_cure, case.cures)),
    }


def of_table(verdicts: Mapping[Faults, Verdict], rows: Sequence[Row]) -> Document:
    """The outcomes of the rows come first, in their order."""
    cases = {case.verdict.faults: case for row in rows for case in row}
    cases |= {faults: Case(verdict, ()) for faults, verdict in verdicts.items() if faults not in cases}
    return {
        "pairs": any(len(faults) > 1 for faults in verdicts),
        "rows": [
            {
                "section": row[0].section.name.lower().replace("_", "-"),
                "faults": [in_words(case.verdict.faults) for case in row],
            }
            for row in rows
        ],
        "outcomes": list(map(of_case, cases.values())),
    }


def _of_harm(harm: Harm, case: Case) -> Document:
    return {
        "grade": harm.grade.name.lower().replace("_", "-"),
        "subject": harm.subject,
        "cause": harm.cause.name.lower().replace("_", "-"),
        "text": harm.cause.value,
        "new": harm in case.news,
        "mended": harm in case.mended,
    }


def _of_cure(cure: Cure) -> Document:
    changes = [{"key": list(key), "value": value} for key, value in cure.changes.items()]
    return {"weakness": cure.weakness, "advice": cure.advice, "changes": changes}
