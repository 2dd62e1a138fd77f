"""Whose watchdog may be counted on, and until when it has surely reset its machine: clause 4 of the takeover rule.

A daemon that ends in maintenance disarms its watchdog, and what it ran goes on. So the cluster state with which a
maintenance begins, and which a quorum has before anybody ends in it (`hamgr.core.leaving`), takes all watchdogs back.
Each counts again when its node has a state without maintenance on its disk, and says that its watchdog is armed.

A node is *spared* when it may keep its groups without a lease: in a network maintenance, or when its daemon ends and
leaves groups in maintenance behind. That takes two cluster states. The first takes its watchdog back. When a quorum has
stored it, every later coordinator inherits that, and the second names the node in `spared`. So the node's own disk is
proof enough, also after a restart in isolation. The watchdog counts again only when the node has confirmed a later
state that does not spare it, and a disk never goes back. A version that does not know `spared` keeps this rule too.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator

from hamgr.core.cluster import ClusterSpec
from hamgr.core.cluster_state import Stamp, Standing
from hamgr.core.epochs import is_overriding
from hamgr.core.peers.membership import Peer
from hamgr.core.reign.draft import Draft

DOUBT = (
    "its watchdog does not count: when the node was last heard, it was in maintenance, or its watchdog was not armed"
)


class Watchdogs:
    """The watchdogs as one coordinator counts them."""

    def __init__(self, spec: ClusterSpec, draft: Draft, elected_at: float) -> None:
        self._spec = spec
        self._draft = draft
        self._elected_at = elected_at
        self._unattended_since: dict[str, Stamp] = {}
        """Node -> the cluster state of this reign since which no maintenance was on, and the node was not spared."""

    def stamped(self, stamp: Stamp, maintenance: bool, spared: Collection[str] = ()) -> None:
        """A new cluster state was made."""
        names = [] if maintenance else [name for name in self._draft.roster if name not in spared]
        self._unattended_since = {name: self._unattended_since.get(name, stamp) for name in names}

    def take_back(self) -> None:
        """A maintenance is on."""
        for entry in self._draft.state.roster:
            if entry.reset_ms:
                self._draft.enter(dataclasses.replace(entry, reset_ms=0))

    def note(self, said: Iterator[tuple[str, int, Stamp]]) -> None:
        """No maintenance is on; said: what each member says of its watchdog, and of the state on its disk."""
        for name, reset_ms, stored in said:
            entry, since = self._draft.roster[name], self._unattended_since.get(name)
            counts = entry.reset_ms > 0 or (since is not None and stored >= since)
            if entry.reset_ms != (reset_ms if counts else 0):
                self._draft.enter(dataclasses.replace(entry, reset_ms=reset_ms if counts else 0))

    def doubt(self, peer: Peer) -> str:
        """Why nobody counts on a watchdog that the node has by our file; "" if somebody does, or needs not."""
        entry = self._draft.roster[peer.name]
        doubtful = entry.standing is Standing.MEMBER and not entry.reset_ms and not peer.heard
        return DOUBT if doubtful and self._is_watched(peer.name) else ""

    def _is_watched(self, node: str) -> bool:
        # In a two_node cluster each node is a quorum alone: no lease ever runs out, and no watchdog bites for it.
        return self._spec.node(node).watchdog_timeout is not None and not self._spec.two_node

    def safe_at(self, peer: Peer) -> float | None:
        """When its watchdog has surely stopped what runs there, if it is not heard until then; None: never."""
        timing, entry = self._spec.timing, self._draft.roster[peer.name]
        timeout = self._spec.node(peer.name).watchdog_timeout
        if timeout is None or not self._is_watched(peer.name):
            return None
        if is_overriding(self._draft.state.stamp.epoch):
            return None  # no quorum told us its newest state, which may spare the node
        # Another coordinator may have kept the node's lease alive: for one lease after our election at most, since
        # its own had to run out by then; and the node's lasts one lease longer than that.
        last_lease_began = max(self._elected_at + timing.lease, peer.heard_at)
        if entry.standing is Standing.MEMBER:
            # Its own word: what it runs with may differ from our file.
            return last_lease_began + entry.reset_ms / 1000 + self._spec.watchdog_margin if entry.reset_ms else None
        # No life that was let run anything is to be waited for.
        stop = sum(group.stop_timeout for group in self._spec.groups)
        return last_lease_began + timing.lease + stop + timeout + self._spec.watchdog_margin
