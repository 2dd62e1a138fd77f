"""What a step of a node leads to: messages, records, announcements, and what is done with the groups.

The host does it in this order: what is said at once; what is told, and done with groups; then the rest in its order,
where whatever stands behind a record waits until that is on disk (`Persist` is a barrier).
"""

from __future__ import annotations

from collections.abc import Mapping

from hamgr.core.effects import Announce, Effect, Kind, Send
from hamgr.core.messages import Body
from hamgr.core.peers.delivery import Delivery
from hamgr.core.peers.membership import Peer


class Outbox:
    """The effects of the present step. now: its time, in seconds."""

    def __init__(self, peers: Mapping[str, Peer], delivery: Delivery, now: float) -> None:
        self._peers = peers
        self._delivery = delivery
        self.now = now
        self._at_once: list[Effect] = []
        self.prompt: list[Effect] = []
        """Announcements, and starts, stops and probes: a start that waited could be overtaken by a later stop."""
        self.ordered: list[Effect] = []

    def begin(self, now: float) -> None:
        """A new step, with nothing in it."""
        self.now = now
        self._at_once, self.prompt, self.ordered = [], [], []

    def effects(self) -> list[Effect]:
        return [*self._at_once, *self.prompt, *self.ordered]

    def at_once(self, effect: Effect) -> None:
        """It says nothing that a record of this step guards, and must not wait for a slow disk."""
        self._at_once.append(effect)

    def emit(self, effect: Effect) -> None:
        """It waits for the records before it."""
        self.ordered.append(effect)

    def send(self, to: str, body: Body) -> None:
        """A control message to a peer, if that is heard. It waits for the records before it."""
        peer = self._peers[to]
        if peer.heard:
            self.emit(Send(to, peer.incarnation, body, self._delivery.number(to, peer.incarnation, body)))

    def tell(self, kind: Kind, text: str, node: str = "", group: str = "", link: str = "", **facts: str) -> None:
        """Announce it to people."""
        self.prompt.append(Announce(kind, text, node, group, link, facts))
