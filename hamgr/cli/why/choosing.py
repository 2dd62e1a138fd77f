"""Chooses the incident that somebody asks about."""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.cli.why.causes import Subject
from hamgr.cli.why.incident import Incident, Trigger

Span = tuple[float, float]

NEAR = 900.0
"""Seconds by which people may be wrong about the time of an incident."""


def concerning(found: Sequence[Incident], subject: Subject) -> list[Incident]:
    if subject.group:
        return [
            one
            for one in found
            if subject.group in one.outages
            or (not one.outages and one.opener.group == subject.group and one.trigger is not Trigger.START)
        ]
    found = [one for one in found if one.outages or one.trigger is not Trigger.START]
    return [one for one in found if subject.node in one.nodes] if subject.node else list(found)


def choose(candidates: Sequence[Incident], subject: Subject, span: Span | None) -> Incident | None:
    """The last one, or the last one in the span, or the nearest. A routine one only if there is no other.

    Of a group, a routine move counts as well: it is why the group is where it is.
    """
    if span is not None:
        inside = [one for one in candidates if not distance(one, span)]
        near = sorted((one for one in candidates if distance(one, span) <= NEAR), key=lambda one: -distance(one, span))
        grave = [one for one in inside if not one.is_routine] or [one for one in inside if one.outages]
        candidates = grave or [one for one in near if not one.is_routine] or inside or near
    elif subject.group:
        candidates = [one for one in candidates if one.outages or not one.is_routine] or candidates
    else:
        candidates = [one for one in candidates if not one.is_routine] or candidates
    return candidates[-1] if candidates else None


def distance(incident: Incident, span: Span) -> float:
    """Seconds; 0 if they overlap."""
    return max(0.0, incident.began - span[1], span[0] - incident.ended)
