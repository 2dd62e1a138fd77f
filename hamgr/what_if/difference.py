"""What a change of the configuration does to the table of `hamgr what-if --all`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from hamgr.config.model import Config
from hamgr.faults.catalogue import Verb
from hamgr.what_if.harm import Grade, Harm, Verdict
from hamgr.what_if.survey import Faults
from hamgr.what_if.table import cases_of

Verdicts = Mapping[Faults, Verdict]

_SIMULATED = (
    *("spec", "links", "fence_devices", "groups", "arbiter", "pings", "health_checks", "sites", "switches", "power"),
    *("watchdogs", "self_fence", "fence_reboots"),
)
"""The fields of a configuration that a run depends on."""

_NOT_COMPARED = (Grade.BEYOND, Grade.FENCED)
"""What no configuration could mend says nothing of this one, and a fenced node is no group."""


@dataclass(frozen=True, slots=True)
class Change:
    """harm: what these faults do under one configuration. other: the worst that such faults do under the other one."""

    faults: Faults
    harm: Harm
    other: Harm | None


def may_differ(old: Config, new: Config) -> bool:
    return any(getattr(old, field) != getattr(new, field) for field in _SIMULATED)


def ended(old: Config, new: Config) -> list[str]:
    """The groups that the change disables or removes."""
    stay = {group.name for group in new.spec.groups if group.enabled}
    return [group.name for group in old.spec.groups if group.enabled and group.name not in stay]


def stopped(old: Verdicts, new: Verdicts) -> list[str]:
    """The groups that ran, and now find no node although nothing has failed."""
    ran = {group.group for group in _any(old).run.groups if group.before}
    return [group.group for group in _any(new).run.groups if not group.before and group.group in ran]


def worse(old: Verdicts, new: Verdicts) -> list[Change]:
    """The worst first, and one for each kind of fault and of harm. With the arguments swapped, what gets better.

    Faults of one kind are compared as a whole, so a group that only changes its node is no difference. A new group
    counts only if it needs a human where no other one did. An outage counts only if it is longer than an earlier one:
    a group that gets a second node has its first outage by `standby`.
    """
    before: dict[tuple[Verb, ...], list[Harm]] = {}
    for faults, verdict in old.items():
        before.setdefault(_verbs(faults), []).extend(verdict.harms)
    known = {group.group for group in _any(old).run.groups if group.before}
    found: dict[object, Change] = {}
    for change in sorted(_changes(new, before, known), key=_weight, reverse=True):
        kind = _verbs(change.faults) if len(change.faults) == 1 else None
        found.setdefault((kind, change.harm.grade, change.harm.cause), change)
    return list(found.values())


def _changes(new: Verdicts, before: Mapping[tuple[Verb, ...], list[Harm]], known: set[str]) -> Iterator[Change]:
    for case in cases_of(new):
        faults = case.verdict.faults
        earlier = before.get(_verbs(faults), [])
        for harm in (one for one in case.news if one.grade is not Grade.BEYOND):
            if harm.subject in known and not harm.is_of_node:
                own = [one for one in earlier if one.subject == harm.subject and one.grade not in _NOT_COMPARED]
                if harm.exceeds(own) and (own or harm.grade is not Grade.OUTAGE):
                    yield Change(faults, harm, max(own, key=lambda one: (one.grade, one.seconds), default=None))
            elif harm.grade is not Grade.OUTAGE and all(
                (one.grade, one.cause) != (harm.grade, harm.cause) for one in earlier
            ):
                yield Change(faults, harm, None)


def _verbs(faults: Faults) -> tuple[Verb, ...]:
    return tuple(fault.verb for fault in faults)


def _weight(change: Change) -> tuple[bool, Grade, float]:
    return len(change.faults) == 1, change.harm.grade, change.harm.seconds


def _any(verdicts: Verdicts) -> Verdict:
    return next(iter(verdicts.values()))
