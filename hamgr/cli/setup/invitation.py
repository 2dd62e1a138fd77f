"""Answers the machines that join, and knows which of them are ready.

No hamgrd starts before all nodes are ready. So no node is fenced because its administrator is slow.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from hamgr.cli.setup.bundle import Bundle
from hamgr.cli.setup.channel import Message
from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed

ARBITER = "the arbiter's host"
POLL = 0.3
"""Seconds between two requests of a node that waits."""
STILL_THERE = 5.0
"""Seconds. A node that has not asked for this long is no longer ready."""


@dataclass(slots=True)
class Invitation:
    """bundles: by invited node. ends: by the clock. arbiters: addresses of the host that must enrol the nodes.
    founding: all nodes start together. has_run: a node has voted in this cluster. known: the arbiter may have a
    record of this cluster; otherwise a record with its name belongs to another one."""

    inviter: str
    bundles: Mapping[str, Bundle]
    ends: float
    founding: bool
    has_run: bool
    known: bool = True
    arbiters: Sequence[str] = ()
    arbiter_token: str = ""
    clock: Callable[[], float] = time.monotonic
    released: bool = False
    _machines: dict[str, str] = field(default_factory=dict)
    _ready_at: dict[str, float] = field(default_factory=dict)

    def missing(self) -> list[str]:
        if self.arbiters and not self.arbiter_token:
            return [ARBITER]
        since = self.clock() - STILL_THERE
        return [node for node in self.bundles if self._ready_at.get(node, since) <= since]

    def answer(self, request: Message) -> Message:
        """Raises Failed."""
        if not self.released and self.clock() >= self.ends:
            raise Failed(f"the token has expired. Run setup on {self.inviter} again")
        match request:
            case {"do": "ready", "node": str(node), "has_run": bool(has_run)} if node in self._machines:
                return self._ready(node, has_run)
            case {"do": "failed", "node": str(node), "why": str(why)}:
                self._ready_at.pop(node, None)
                say(f"Setup stopped on {node}: {why}")
                return {}
            case _ if self.released:
                raise Failed("the token is used up: all machines have joined")
            case {"do": "hello"}:
                return self._hello()
            case {"do": "fetch", "node": str(node), "machine": str(machine)} if node in self.bundles:
                return self._fetch(node, machine)
            case {"do": "enrolled", "token": str(token)} if self.arbiters:
                self.arbiter_token = token
                return {}
        raise Failed(f"{self.inviter} does not understand the request. Install the same version of hamgr on both")

    def _hello(self) -> Message:
        return {
            "inviter": self.inviter,
            "nodes": list(self.bundles),
            "founding": self.founding,
            "known": self.known,
            "seconds_left": self.ends - self.clock(),
            "arbiters": list(self.arbiters),
            "arbiter_token": self.arbiter_token,
        }

    def _fetch(self, node: str, machine: str) -> Message:
        if self._machines.setdefault(node, machine) != machine:
            raise Failed(f"another machine has joined as {node}. For a new token, run setup on {self.inviter} again")
        self._ready_at.pop(node, None)
        say(f"{node} has fetched its files.")
        return {"files": self.bundles[node]}

    def _ready(self, node: str, has_run: bool) -> Message:
        if node not in self._ready_at:
            say(f"{node} is ready.")
        self.has_run |= has_run
        self._ready_at[node] = self.clock()
        return {"start": self.released, "has_run": self.has_run, "missing": self.missing()}
