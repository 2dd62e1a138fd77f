"""The cluster state as its coordinator amends it: one value, which gets a new stamp when it is published."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping
from typing import TypedDict, Unpack

from hamgr.core.cluster import ClusterSpec
from hamgr.core.cluster_state import ClusterState, ConfigStamp, Failure, Part, RosterEntry, Shot, Stamp, Standing
from hamgr.core.electorate import Electorates


class Amendment(TypedDict, total=False):
    """The fields of `ClusterState` that are set as a whole."""

    maintenance: bool
    config: ConfigStamp
    proposed: ConfigStamp
    pushing: bool
    shots: tuple[Shot, ...]
    owners: tuple[tuple[str, str], ...]
    electorates: Electorates
    arbiter: str
    next_arbiter: str
    failures: tuple[Failure, ...]
    parts: tuple[Part, ...]
    network: bool
    spared: tuple[str, ...]
    upgraded: tuple[str, ...]


class Draft:
    """state: with all amendments. published: what got a stamp last. settled: the newest stamp of this reign that a
    quorum has stored. roster, pins: those of `state` by name, since every decision looks them up for every group."""

    def __init__(self, state: ClusterState) -> None:
        self.state = state
        self.published = ClusterState(state.stamp, state.coordinator)
        self.settled = Stamp()
        self.roster: Mapping[str, RosterEntry] = {entry.node: entry for entry in state.roster}
        self.pins: Mapping[str, str] = dict(state.pins)

    def amend(self, **changes: Unpack[Amendment]) -> None:
        self.state = dataclasses.replace(self.state, **changes)

    def enter(self, entry: RosterEntry) -> None:
        """This is how a node stands from now on."""
        self.roster = {**self.roster, entry.node: entry}
        self.state = dataclasses.replace(self.state, roster=tuple(self.roster.values()))

    def standing(self, node: str) -> Standing | None:
        """None for a node that the state does not name."""
        return self.roster[node].standing if node in self.roster else None

    def pinned(self, group: str) -> str:
        """Where an operator wants it to run; "" for nowhere in particular."""
        return self.pins.get(group, "")

    def pin(self, wanted: Mapping[str, str]) -> None:
        self._set_pins({**self.pins, **wanted})

    def unpin(self, groups: set[str]) -> None:
        if groups:
            self._set_pins({group: node for group, node in self.pins.items() if group not in groups})

    def _set_pins(self, pins: Mapping[str, str]) -> None:
        self.pins = pins
        self.state = dataclasses.replace(self.state, pins=tuple(sorted(pins.items())))

    def publish(self) -> bool:
        """Give it the next stamp if it has changed, or never had one. True if so."""
        stamp = self.published.stamp
        if stamp.view and self.state == self.published:
            return False
        self.state = self.published = dataclasses.replace(self.state, stamp=Stamp(stamp.epoch, stamp.view + 1))
        return True

    def settle(self, stored_by_quorum: Callable[[Stamp], bool]) -> None:
        if self.settled < self.published.stamp and stored_by_quorum(self.published.stamp):
            self.settled = self.published.stamp


def first_draft(spec: ClusterSpec, me: str, epoch: int, inherited: ClusterState) -> Draft:
    """What a new coordinator begins with: the newest state of its voters, for the nodes of its own file."""
    roster = {name: RosterEntry(name) for name in spec.names}
    known = (*spec.names, inherited.config.added, inherited.proposed.added)
    roster.update({entry.node: entry for entry in inherited.roster if entry.node in known})
    electorates = inherited.electorates if inherited.electorates.current else Electorates(spec.electorate)
    return Draft(
        dataclasses.replace(
            inherited,
            stamp=Stamp(epoch, 0),
            coordinator=me,
            roster=tuple(roster.values()),
            electorates=Electorates() if spec.two_node else electorates,
        )
    )
