"""The report of a rehearsal, as text and as JSON."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from datetime import datetime
from typing import Any

from hamgr import __version__
from hamgr.faults.catalogue import in_words
from hamgr.faults.outcome import GroupOutcome, Outcome
from hamgr.machine.words import counted
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.verdict import Result, Verdict, agree, same_end

FORMAT = 1

ISOLATION = (
    "It runs in namespaces and in memory. It does not touch this machine's network, disks or BMCs,\n"
    "and it does not change the running cluster."
)
_NOTHING_RUNS = "It starts none of your services, hooks, checks or alerts, and mounts none of your file systems."
_SOME_RUN = (
    "What is marked REAL runs as root, on a throw-away copy of this machine's files. The sandbox holds\n"
    "against mistakes, but not against a program that tries to break out."
)

MEANINGS = {
    Verdict.TWO_OWNERS: ("TWO OWNERS", "a group ran on two nodes at once"),
    Verdict.NOT_WHOLE: ("NOT WHOLE", "the cluster did not recover, even after the repair"),
    Verdict.STAYED_DOWN: ("STAYED DOWN", "a group did not come back by itself, though what-if expected that"),
    Verdict.NEEDS_HUMAN: ("NEEDS A HUMAN", "a group did not come back by itself, as what-if has foretold"),
    Verdict.PASSED: ("passed", "all groups went on, or came back by themselves"),
}


@dataclass(slots=True)
class Report:
    """accepts_foretold: a group may stay down if what-if said so. ended_early: why not all faults were tried."""

    plan: Plan
    file: str
    chosen: str
    seed: int | None
    notes: tuple[str, ...]
    accepts_foretold: bool
    began: datetime = field(default_factory=lambda: datetime.now().astimezone())
    results: list[Result] = field(default_factory=list)
    ended_early: str = ""

    def fails(self, result: Result) -> bool:
        accepted = self.accepts_foretold and result.verdict is Verdict.NEEDS_HUMAN
        return result.verdict is not Verdict.PASSED and not accepted

    @property
    def passed(self) -> bool:
        return not self.ended_early and not any(map(self.fails, self.results))


def head(report: Report) -> str:
    plan = report.plan
    lines = [f"Rehearsal of cluster {plan.spec.name} ({report.file}), {report.began:%Y-%m-%d %H:%M}: {report.chosen}."]
    lines += [ISOLATION, _SOME_RUN if plan.has_real_services else _NOTHING_RUNS]
    if notes := (*plan.notes, *report.notes):
        lines += ["", *(f"  {note}" for note in notes)]
    return "\n".join([*lines, ""])


def trial(number: int, result: Result) -> str:
    lines = [f"{number}. {in_words(result.foretold.faults)}: {MEANINGS[result.verdict][0]}"]
    return "\n".join([*lines, *(f"   {line}" for line in details(result)), ""])


def details(result: Result) -> list[str]:
    happened = result.trial.outcome
    lines = [_compared(said, real) for said, real in result.groups if not (agree(said, real) and _is_untouched(real))]
    lines = lines or ["no group was interrupted (agrees with what-if)"]
    lines += [f"fenced: {', '.join(sorted(happened.fenced))}"] if happened.fenced else []
    lines += [f"status: {wait}" for wait in happened.waits]
    if result.trial.missing:
        lines.append(f"after the repair: {result.trial.missing}")
    elif happened.stay_down:
        lines.append("after the repair, all groups served again")
    return lines


def summary(report: Report) -> str:
    results, lines = report.results, []
    for verdict, (word, meaning) in MEANINGS.items():
        if numbers := [str(number) for number, one in enumerate(results, 1) if one.verdict is verdict]:
            which = "" if verdict is Verdict.PASSED else f" (trial {', '.join(numbers)})"
            lines.append(f"{len(numbers)} {word}: {meaning}{which}")
    if results:
        lines.append(f"what-if was right in {sum(one.agrees for one in results)} of {counted(len(results), 'trial')}.")
    if report.ended_early:
        lines.append(f"The rehearsal ended early: {report.ended_early}")
    lines.append("The rehearsal has passed." if report.passed else "The rehearsal has FAILED.")
    if not report.passed and not report.ended_early:
        known = all(one.verdict in (Verdict.PASSED, Verdict.NEEDS_HUMAN) for one in results)
        lines += ["`hamgr what-if --all` names the cures. With --accept-foretold, these trials pass."] * known
    return "\n".join(lines)


def as_text(report: Report) -> str:
    trials = (trial(number, one) for number, one in enumerate(report.results, 1))
    return "\n".join([head(report), *trials, summary(report), ""])


def as_json(report: Report) -> dict[str, Any]:
    return {
        "format": FORMAT,
        "version": __version__,
        "cluster": report.plan.spec.name,
        "file": report.file,
        "began": report.began.isoformat(timespec="seconds"),
        "seed": report.seed,
        "isolation": ISOLATION.replace("\n", " "),
        "stand_ins": list(report.plan.notes),
        "notes": list(report.notes),
        "trials": [_trial_json(report, one) for one in report.results],
        "ended_early": report.ended_early,
        "passed": report.passed,
    }


def _trial_json(report: Report, result: Result) -> dict[str, Any]:
    return {
        "faults": [str(fault) for fault in result.foretold.faults],
        "verdict": result.verdict.value,
        "fails": report.fails(result),
        "agrees": result.agrees,
        "foretold": _outcome_json(result.foretold),
        "happened": _outcome_json(result.trial.outcome),
        "missing_after_repair": result.trial.missing,
        "watched": round(result.trial.watched, 3),
        "seconds": round(result.trial.seconds, 3),
    }


def _outcome_json(outcome: Outcome) -> dict[str, Any]:
    groups = [asdict(one) for one in outcome.groups]
    return {"groups": groups, "fenced": sorted(outcome.fenced), "waits": list(outcome.waits)}


def _is_untouched(group: GroupOutcome) -> bool:
    return group.before == group.after and not group.outage and not group.two_owners


def _compared(said: GroupOutcome, real: GroupOutcome) -> str:
    foretold = _fate(said) if not same_end(said, real) else "so" if said.outage is None else f"{said.outage:.2f} s"
    return f"{real.group}: {_fate(real)} ({'agrees' if agree(said, real) else 'DIFFERS'}: what-if said {foretold})"


def _fate(group: GroupOutcome) -> str:
    both = "ran on two nodes at once; " if group.two_owners else ""
    if not group.after:
        return both + (f"served on {group.before}, then stayed down" if group.before else "served nowhere")
    way = f"stayed on {group.after}" if group.before == group.after else f"{group.before or 'nowhere'} -> {group.after}"
    return f"{both}{way}, down for {group.outage or 0.0:.2f} s"
