"""One answer of a cluster. The page and the metrics both read from it."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.status import NodeStatus, Status
from hamgr.v1.admin_pb2 import LinksReport

NODE_STATES = ("online", "joining", "suspect", "dead", "fenced", "acknowledged", "left", "unseen")

BLOCKED_FENCING = ("failed", "unknown", "asked", "limited")
"""The outcomes of a fencing that need a person."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """time: seconds since 1970, by the clock of hamgr-web."""

    time: float
    status: Status
    links: LinksReport


def node_state(node: NodeStatus) -> str:
    """The same word, whichever node answers."""
    return "online" if node.state == "self" else node.state
