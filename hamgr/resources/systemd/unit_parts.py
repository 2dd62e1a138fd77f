"""Which units of systemd do the work of another one: they are stopped with it, and watched with it.

A timer starts a job, and knows nothing of it afterwards. Debian's postgresql.service does nothing at all: the servers
are its instances. That the unit which is named is stopped says nothing of either.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from hamgr.resources.systemd.units import DOWN, UP, Unit, Units

STARTED_WITH = ("Wants", "Requires", "BindsTo", "Upholds")
"""Properties: whom systemd starts with a unit."""

STOPPED_WITH = ("ConsistsOf", "BoundBy", "RequiredBy")
"""Properties: whom systemd stops with it (PartOf=, BindsTo= and Requires=, seen from the other end)."""

IDLE = ("exited", "active")
"""SubState of a oneshot that did its work, and of a target."""

NO_WORK = (".target", ".slice", ".device", ".scope")
"""Types of units that do nothing themselves, and serve many."""


@dataclass(frozen=True, slots=True)
class Part:
    """triggered: it comes and goes by itself, as a timer's job does. left: when it last ceased to be active, in
    microseconds since the boot; 0: never."""

    unit: Unit
    triggered: bool
    left: int


@dataclass(frozen=True, slots=True)
class Whole:
    """A unit with its parts. entered: when it last became active, as `Part.left`. pulls: what is started with it, but
    not stopped with it."""

    unit: Unit
    parts: tuple[Part, ...]
    entered: int
    pulls: tuple[str, ...]

    @property
    def lasting(self) -> list[str]:
        """The names of its parts without a socket's connections, which have a unit each."""
        return [part.unit.name for part in self.parts if not (part.triggered and "@" in part.unit.name)]


@dataclass(frozen=True, slots=True)
class Sight:
    """What there is now of a resource. others: what a start here brought up, and is no part of the unit, or no more."""

    whole: Whole
    others: tuple[Unit, ...]

    @property
    def unit(self) -> Unit:
        return self.whole.unit

    @property
    def all(self) -> tuple[Unit, ...]:
        return (self.unit, *(part.unit for part in self.whole.parts), *self.others)

    @property
    def steady(self) -> tuple[Unit, ...]:
        """Without those that come and go as they should."""
        parts = [part.unit for part in self.whole.parts if not part.triggered]
        return (self.unit, *parts, *(unit for unit in self.others if unit.name in self.whole.pulls))

    @property
    def gone(self) -> list[Unit]:
        """Who worked for the unit since it is up, and does not any more; and who never came up, if nobody did."""
        idle = self.unit.sub in IDLE and not any(part.unit.active in UP for part in self.whole.parts)
        ended = {part.unit.name for part in self.whole.parts if part.left > self.whole.entered}
        return [
            unit
            for unit in self.steady[1:]
            if unit.active in DOWN and (unit.name in ended or unit in self.others or (idle and unit.active == "failed"))
        ]


async def whole_of(units: Units, unit: Unit) -> Whole:
    """Raises ResourceError."""
    about = await units.properties(unit)
    found: dict[str, Part] = {}
    wanted = _parts(about)
    while wanted:
        further: dict[str, bool] = {}
        for part in await units.look(*wanted):
            if part.name != unit.name and part.name not in found:
                its = await units.properties(part)
                triggered = wanted.get(part.name, False)
                found[part.name] = Part(part, triggered, its["ActiveExitTimestampMonotonic"])
                further |= {name: triggered or by_it for name, by_it in _parts(its).items()}
        wanted = {name: triggered for name, triggered in further.items() if name not in (unit.name, *found)}
    pulls = _names(about, STARTED_WITH) - {*found}
    return Whole(
        unit,
        tuple(found.values()),
        about["ActiveEnterTimestampMonotonic"],
        tuple(sorted(name for name in pulls if not name.endswith(NO_WORK))),
    )


def _parts(about: Mapping[str, Any]) -> dict[str, bool]:
    """Who does the work of the unit with these properties, and whether it triggers them."""
    together = _names(about, STARTED_WITH) & _names(about, STOPPED_WITH)
    return dict.fromkeys(together, False) | dict.fromkeys(_names(about, ("Triggers",)), True)


def _names(about: Mapping[str, Any], keys: tuple[str, ...]) -> set[str]:
    """(An older systemd lacks some of them.)"""
    return {name for key in keys for name in about.get(key, ())}
