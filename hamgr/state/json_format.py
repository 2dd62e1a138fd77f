"""The values that the state directory keeps as JSON. Older and newer versions of hamgr read the same text."""

from __future__ import annotations

import json
from dataclasses import astuple
from typing import Any

from hamgr.core.cluster_state import ClusterState, ConfigStamp, Failure, Part, RosterEntry, Shot, Stamp, Standing
from hamgr.core.electorate import Electorate, Electorates
from hamgr.core.messages import PastFence


def state_to_json(state: ClusterState) -> str:
    """A cluster state as text. Incarnations are written as text: they need all 64 bits."""
    return json.dumps(
        {
            "epoch": state.stamp.epoch,
            "view": state.stamp.view,
            "coordinator": state.coordinator,
            "roster": [
                [entry.node, str(entry.incarnation), entry.standing.value, entry.reset_ms]
                for entry in map(RosterEntry.as_written, state.roster)
            ],
            # Beside the roster: what wrote and reads it without them goes on doing so.
            "machines": {entry.node: str(entry.machine) for entry in state.roster if entry.machine},
            "untold": {entry.node: entry.untold for entry in state.roster if entry.untold},
            "pins": [list(pin) for pin in state.pins],
            "maintenance": state.maintenance,
            "config": astuple(state.config),
            "proposed": astuple(state.proposed),
            "pushing": state.pushing,
            "shots": [[shot.node, shot.age] for shot in state.shots],
            "shot_for": [shot.groups for shot in state.shots],
            "owners": [list(owner) for owner in state.owners],
            "arbiter": state.arbiter,
            "next_arbiter": state.next_arbiter,
            "failures": [astuple(failure) for failure in state.failures],
            "parts": [astuple(part) for part in state.parts],
            "network": state.network,
            "spared": state.spared,
            "upgraded": state.upgraded,
            "voters": _voters_to_json(state.electorates.current),
            "coming_voters": _voters_to_json(state.electorates.coming),
        }
    )


def state_from_json(text: str) -> ClusterState:
    if not text:
        return ClusterState()
    found = json.loads(text)
    machines, untold = found.get("machines", {}), found.get("untold", {})
    shots = found.get("shots", ())
    return ClusterState(
        Stamp(found["epoch"], found["view"]),
        found["coordinator"],
        tuple(
            RosterEntry(
                node,
                int(incarnation),
                Standing(word),
                sum(reset_ms),
                int(machines.get(node, 0)),
                tuple(untold.get(node, ())),
            ).as_read()
            for node, incarnation, word, *reset_ms in found["roster"]
        ),
        tuple((group, node) for group, node in found["pins"]),
        found.get("maintenance", False),
        ConfigStamp(*found.get("config", ())),
        ConfigStamp(*found.get("proposed", ())),
        found.get("pushing", False),
        tuple(
            Shot(node, age, tuple(groups))
            for (node, age), groups in zip(shots, found.get("shot_for") or [()] * len(shots), strict=True)
        ),
        tuple((group, node) for group, node in found.get("owners", ())),
        Electorates(_voters_from_json(found.get("voters")), _voters_from_json(found.get("coming_voters"))),
        arbiter=found.get("arbiter", ""),
        next_arbiter=found.get("next_arbiter", ""),
        failures=tuple(Failure(*failure) for failure in found.get("failures", ())),
        parts=tuple(Part(node, tuple(groups), ending) for node, groups, ending in found.get("parts", ())),
        network=found.get("network", False),
        spared=tuple(found.get("spared", ())),
        upgraded=tuple(found.get("upgraded", ())),
    )


def _voters_to_json(voters: Electorate) -> dict[str, object]:
    return {"nodes": dict(voters.nodes), "arbiter": voters.arbiter, "tie": voters.tie} if voters else {}


def _voters_from_json(found: dict[str, Any] | None) -> Electorate:
    return Electorate(found["nodes"], found["arbiter"], tie=found["tie"]) if found else Electorate()


def fence_from_json(text: str) -> PastFence:
    found = json.loads(text)
    return PastFence(**{**found, "votes": tuple(found["votes"]), "devices": tuple(found["devices"])})
