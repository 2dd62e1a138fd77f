"""The faults that a user can name, such as `power-off a`, and all that a cluster can have."""

from __future__ import annotations

import enum
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from hamgr.config.table import did_you_mean, either
from hamgr.faults.services import SERVICE_KINDS
from hamgr.faults.topology import Topology
from hamgr.machine.text import plain


class FaultError(Exception):
    """The words name no fault of this cluster. The text says what was found and what is allowed."""


class Verb(enum.StrEnum):
    POWER_OFF = "power-off"
    POWER_FAIL = "power-fail"
    KILL = "kill"
    CUT = "cut"
    SWITCH_OFF = "switch-off"
    ARBITER_DOWN = "arbiter-down"
    FENCE_FAILS = "fence-fails"
    SERVICE_DIES = "service-dies"
    SERVICE_BROKEN = "service-broken"
    DISK_FULL = "disk-full"
    DISK_LOST = "disk-lost"
    SITE_LOST = "site-lost"
    SITE_CUT = "site-cut"
    STANDBY = "standby"


FORMS: dict[Verb, tuple[tuple[str, ...], str]] = {
    Verb.POWER_OFF: (("NODE",), "{0} dies, and its BMC still answers"),
    Verb.POWER_FAIL: (("FEED",), "the power feed {0} fails"),
    Verb.KILL: (("NODE",), "hamgrd on {0} dies, and does not come back"),
    Verb.CUT: (("NODE", "NETWORK"), "{0} loses its cable to {1}"),
    Verb.SWITCH_OFF: (("SWITCH",), "the switch {0} fails"),
    Verb.ARBITER_DOWN: ((), "the arbiter fails"),
    Verb.FENCE_FAILS: (("DEVICE",), "the fence device {0} does not answer"),
    Verb.SERVICE_DIES: (("GROUP",), "a service of {0} dies once"),
    Verb.SERVICE_BROKEN: (("GROUP", "NODE"), "a service of {0} dies on {1}, and does not start there again"),
    Verb.DISK_FULL: (("NODE",), "the state directory of {0} is full"),
    Verb.DISK_LOST: (("NODE",), "{0} loses its path to the shared disk"),
    Verb.SITE_LOST: (("SITE",), "the site {0} is lost, with its nodes and fence devices"),
    Verb.SITE_CUT: (("SITE",), "the line between {0} and the other sites fails"),
    Verb.STANDBY: (("NODE",), "you run `hamgr standby {0}`"),
}
"""The words that follow each verb, and what it means."""


@dataclass(frozen=True, slots=True)
class Fault:
    verb: Verb
    words: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join((self.verb, *self.words))

    @property
    def meaning(self) -> str:
        return FORMS[self.verb][1].format(*self.words)


def in_words(faults: Iterable[Fault]) -> str:
    """As `parse` reads them."""
    return ", ".join(map(str, faults))


def single_faults(topology: Topology) -> list[Fault]:
    return [Fault(verb, words) for verb in Verb for words in _targets(topology, verb)]


def parse(topology: Topology, text: str) -> tuple[Fault, ...]:
    """Faults that strike at the same moment, with commas between them. Raises FaultError."""
    parts = [words for part in plain(text).replace(";", ",").split(",") if (words := part.split())]
    return tuple(dict.fromkeys(_one(topology, words) for words in parts or [[""]]))


def _one(topology: Topology, words: list[str]) -> Fault:
    verb = Verb(_chosen(words[0].replace("_", "-"), list(Verb), "the fault"))
    form, rest = FORMS[verb][0], words[1:]
    if len(rest) != len(form):
        raise FaultError(f"found {' '.join(words)!r}, allowed `{' '.join((verb, *form))}`")
    targets = list(_targets(topology, verb))
    if not targets:
        raise FaultError(f"found {verb}, but this cluster has nothing that could fail that way")
    if verb is Verb.CUT:
        by_link = {link.casefold(): network for link, network in topology.link_networks.items()}
        rest[1] = by_link.get(rest[1].casefold(), rest[1])
    for place, word in enumerate(rest):
        name = _chosen(word, [target[place] for target in targets], f"{verb}: the {form[place].lower()}")
        targets = [target for target in targets if target[place] == name]
    return Fault(verb, targets[0])


def _chosen(word: str, names: list[str], what: str) -> str:
    names = [str(name) for name in dict.fromkeys(names)]
    for name in (*(one for one in names if one == word), *names):
        if name.casefold() == word.casefold():
            return name
    allowed = ", ".join(names) if what == "the fault" else either(names)
    raise FaultError(f"{what} is {word[:80]!r}, allowed {allowed}{did_you_mean(word, names)}")


def _targets(topology: Topology, verb: Verb) -> Iterator[tuple[str, ...]]:
    config = topology.config
    nodes = config.spec.names
    services = [group for group in config.spec.groups if group.enabled and group.name in _with_services(topology)]
    match verb:
        case Verb.POWER_OFF | Verb.KILL | Verb.DISK_FULL | Verb.STANDBY:
            yield from zip(nodes)
        case Verb.POWER_FAIL:
            yield from zip(topology.feeds)
        case Verb.CUT:
            for node in nodes:
                lines = [link.name for link in config.links if link.kind == "serial" and node in link.nodes]
                yield from ((node, name) for name in (*topology.networks, *lines))
        case Verb.SWITCH_OFF:
            yield from zip(topology.switches)
        case Verb.ARBITER_DOWN:
            yield from [()] * config.spec.arbiter
        case Verb.FENCE_FAILS:
            yield from ((one.name,) for one in topology.devices.values() if one.kind.confirms)
        case Verb.SERVICE_DIES:
            yield from ((group.name,) for group in services)
        case Verb.SERVICE_BROKEN:
            yield from ((group.name, node) for group in services for node in group.nodes or nodes)
        case Verb.DISK_LOST:
            yield from zip(nodes if topology.has_shared_disk else ())
        case Verb.SITE_LOST | Verb.SITE_CUT:
            yield from ((site.name,) for site in config.sites if len(config.sites) > 1)


def _with_services(topology: Topology) -> set[str]:
    return {group.name for group in topology.config.groups if SERVICE_KINDS & {one.kind for one in group.resources}}
