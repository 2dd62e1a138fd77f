"""The metrics of `/metrics`, each declared once. A test holds the table in docs/metrics.md against `METRICS`.

The text format is written here: prometheus_client takes three times as long for a large cluster.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Literal

from hamgr import __version__
from hamgr.client import is_well
from hamgr.core.cluster import GroupState
from hamgr.core.status import GroupStatus, NodeStatus, Status
from hamgr.machine.lateness import BOUNDS
from hamgr.v1.admin_pb2 import PeerLink
from hamgr.web.snapshot import BLOCKED_FENCING, NODE_STATES, Snapshot, node_state

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_FIRST_LATE_BUCKET = bisect_left(BOUNDS, 0.010) + 1

Sample = tuple[tuple[str, ...], float | None]
"""The values of the labels, and the number. An unknown number is None, and is left out."""


@dataclass(frozen=True, slots=True)
class Metric:
    """labels: besides `cluster`. without_answer: its samples while hamgrd does not answer."""

    name: str
    help: str
    labels: tuple[str, ...]
    samples: Callable[[Snapshot], Iterable[Sample]]
    without_answer: tuple[Sample, ...] = ()

    @property
    def type(self) -> str:
        return "counter" if self.name.endswith("_total") else "gauge"


def _cluster(name: str, text: str, value: Callable[[Status], float | None]) -> Metric:
    return Metric(name, text, (), lambda seen: [((), value(seen.status))])


def _node(name: str, text: str, value: Callable[[NodeStatus], float | None]) -> Metric:
    return Metric(name, text, ("node",), lambda seen: (((one.name,), value(one)) for one in seen.status.nodes))


def _group(name: str, text: str, value: Callable[[GroupStatus], float]) -> Metric:
    return Metric(name, text, ("group",), lambda seen: (((one.name,), value(one)) for one in seen.status.groups))


def _link(name: str, text: str, value: Callable[[PeerLink], float | None]) -> Metric:
    def samples(seen: Snapshot) -> Iterator[Sample]:
        return (((seen.links.node, one.peer, one.link), value(one)) for one in seen.links.peers)

    return Metric(name, text, ("reporter", "node", "link"), samples)


def _measured(field: Literal["round_trip", "loss"]) -> Callable[[PeerLink], float | None]:
    return lambda link: getattr(link, field) if link.up and link.HasField(field) else None


def _reporter(name: str, text: str, value: Callable[[Snapshot], float | None]) -> Metric:
    """With a label, so that a counter does not jump when another node begins to answer."""
    return Metric(name, text, ("reporter",), lambda seen: [((seen.links.node,), value(seen))])


def _node_states(seen: Snapshot) -> Iterator[Sample]:
    return (((one.name, state), node_state(one) == state) for one in seen.status.nodes for state in NODE_STATES)


def _standby(seen: Snapshot) -> Iterator[Sample]:
    known = (one for one in seen.status.nodes if seen.status.role == "coordinator" or one.state == "self")
    return (((one.name,), one.standby) for one in known)


def _blocked(seen: Snapshot) -> Iterator[Sample]:
    if seen.status.role == "coordinator":
        blocked = {fence.node for fence in seen.status.fences if fence.outcome in BLOCKED_FENCING}
        yield from (((one.name,), one.name in blocked) for one in seen.status.nodes)


def _group_states(seen: Snapshot) -> Iterator[Sample]:
    states = [(state, state.value) for state in GroupState]
    return (((one.name, word), one.state is state) for one in seen.status.groups for state, word in states)


def _owners(seen: Snapshot) -> Iterator[Sample]:
    return (((one.name, one.owner), 1) for one in seen.status.groups if one.owner)


def _addresses(seen: Snapshot) -> Iterator[Sample]:
    return (((one.name, address), 1) for one in seen.status.groups for address in dict.fromkeys(one.addresses))


def _devices(seen: Snapshot) -> Iterator[Sample]:
    return (((one.node, one.name), one.good) for one in seen.status.devices)


def _forged(seen: Snapshot) -> Iterator[Sample]:
    return (((seen.links.node, one.link), one.authentication_failures) for one in seen.links.links)


_VERSION = (((__version__,), 1),)

METRICS = (
    Metric("hamgr_up", "1 if hamgrd answers, 0 if it is dead or hangs.", (), lambda _: [((), 1)], (((), 0),)),
    Metric("hamgr_web_build_info", "The version of hamgr-web.", ("version",), lambda _: _VERSION, _VERSION),
    Metric("hamgr_status_timestamp_seconds", "When hamgrd gave these values.", (), lambda seen: [((), seen.time)]),
    _cluster("hamgr_well", "1 if hamgr status says that all is well.", is_well),
    _cluster("hamgr_quorate", "1 if the reporter has a quorum.", lambda status: status.quorate),
    _cluster("hamgr_quorum_override", "1 during a quorum override.", lambda status: bool(status.override)),
    _cluster("hamgr_votes", "Votes that support the coordinator.", lambda status: status.votes),
    _cluster("hamgr_votes_needed", "Votes that a quorum needs.", lambda status: status.majority),
    _cluster("hamgr_votes_possible", "Votes of all nodes and the arbiter.", lambda status: status.all_votes),
    _cluster("hamgr_epoch", "The epoch. It grows with each election.", lambda status: status.epoch),
    _cluster("hamgr_maintenance", "1 if the whole cluster is in maintenance.", lambda status: status.maintenance),
    _cluster("hamgr_warnings", "Warnings in hamgr status.", lambda status: len(status.warnings)),
    _cluster(
        "hamgr_arbiter_voting",
        "1 if the arbiter answers and votes. Absent without an arbiter.",
        lambda status: status.arbiter.connected and status.arbiter.voter if status.arbiter.configured else None,
    ),
    Metric("hamgr_node_state", "1 for the node's state, 0 for the other states.", ("node", "state"), _node_states),
    Metric("hamgr_node_standby", "1 if the node is on standby.", ("node",), _standby),
    _node("hamgr_node_maintenance", "1 if the node is in its own maintenance.", lambda node: node.maintenance),
    _node("hamgr_node_readiness_faults", "Faults to fix before it must take over.", lambda node: len(node.unready)),
    _node("hamgr_node_health_score", "The score from pings and health checks.", lambda node: node.health),
    Metric("hamgr_node_fencing_blocked", "1 if its fencing has failed or waits for you.", ("node",), _blocked),
    Metric("hamgr_fence_device_up", "1 if the device passed its last test.", ("node", "device"), _devices),
    Metric("hamgr_group_state", "1 for the group's state, 0 for the other states.", ("group", "state"), _group_states),
    Metric("hamgr_group_owner_info", "The node that has the group.", ("group", "node"), _owners),
    Metric("hamgr_group_address_info", "A shared address of the group.", ("group", "address"), _addresses),
    _group("hamgr_group_enabled", "1 if the group should run.", lambda group: group.enabled),
    _group("hamgr_group_maintenance", "1 if the group or its node is in maintenance.", lambda group: group.maintenance),
    _group("hamgr_group_failed_nodes", "Nodes where it failed, until a cleanup.", lambda group: len(group.failures)),
    _link("hamgr_link_up", "1 if the reporter hears the node on this link.", lambda link: link.up),
    _link("hamgr_link_round_trip_seconds", "The round-trip time.", _measured("round_trip")),
    _link("hamgr_link_loss_ratio", "The recent share of lost frames, from 0 to 1.", _measured("loss")),
    _link("hamgr_link_lost_frames_total", "Frames of the node that did not arrive.", lambda link: link.lost),
    _link("hamgr_link_received_bytes_total", "Bytes from the node.", lambda link: link.bytes_in),
    _link("hamgr_link_sent_bytes_total", "Bytes to the node.", lambda link: link.bytes_out),
    Metric("hamgr_link_authentication_failures_total", "Frames without a valid key.", ("reporter", "link"), _forged),
    _reporter("hamgr_coordinator", "1 if it is the coordinator.", lambda seen: seen.status.role == "coordinator"),
    _reporter(
        "hamgr_guard_up",
        "1 if its guard runs. Absent if it needs none.",
        lambda seen: bool(seen.status.guard.pid) if seen.status.guard else None,
    ),
    _reporter("hamgr_heartbeats_total", "Heartbeats that it has sent.", lambda seen: seen.links.lateness.count),
    _reporter(
        "hamgr_late_heartbeats_total",
        "Heartbeats that left more than 10 ms late.",
        lambda seen: sum(seen.links.lateness.counts[_FIRST_LATE_BUCKET:]),
    ),
    _reporter(
        "hamgr_heartbeat_lateness_max_seconds",
        "The worst lateness since hamgrd started.",
        lambda seen: seen.links.lateness.max,
    ),
)


def exposition(clusters: Sequence[tuple[str, Snapshot | None]]) -> str:
    """The answer to a scrape. clusters: each name, with None if its hamgrd does not answer."""
    lines = []
    for metric in METRICS:
        lines.append(f"# HELP {metric.name} {metric.help}\n# TYPE {metric.name} {metric.type}\n")
        line = metric.name + "{" + ",".join(f'{label}="%s"' for label in ("cluster", *metric.labels)) + "} %.15g\n"
        for name, seen in clusters:
            cluster, samples = _escaped(name), metric.samples(seen) if seen else metric.without_answer
            known = (line % (cluster, *map(_escaped, labels), value) for labels, value in samples if value is not None)
            lines.append("".join(known))
    return "".join(lines)


@lru_cache(maxsize=4096)
def _escaped(value: str) -> str:
    return value.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")
