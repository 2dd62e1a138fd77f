"""Reads the facts of events. A node of another version may leave any of them out."""

from __future__ import annotations

from hamgr.client import Event


def pairs(event: Event, name: str) -> dict[str, str]:
    """Of a fact such as "a:fenced c:stopped-there". The journal may have cut a long one."""
    words = (word.rpartition(":") for word in event.facts.get(name, "").split() if not word.endswith("..."))
    return {key: value for key, _, value in words if key}


def times(event: Event, name: str) -> dict[str, float]:
    """Of a fact with milliseconds before the event, such as "lan:1003 ha:1001": each as a time."""
    return {key: event.time - int(ms) / 1000 for key, ms in pairs(event, name).items() if ms.isdecimal()}


def silence(event: Event) -> float:
    """Seconds for which the node was not heard before this event."""
    return float(event.facts.get("silent_ms", 0)) / 1000


def ran(event: Event) -> list[str]:
    """The groups that the node ran when it was heard last; the first of them, if there were many."""
    return [name for name in event.facts.get("ran", "").split() if not name.endswith("...")]


def said(event: Event) -> str:
    """The words of the service or the device that failed."""
    return event.facts.get("said", event.text).rstrip(". ") or "it said nothing"
