"""What a step of a node leads to: messages, records, announcements, and what is done with the groups.

The host does it in this order: what is said at once; what is told, and done with groups; then the rest in its order,
where whatever stands behind a record waits until that is on disk (`Persist` is a barrier).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from hamgr.core.effects import Announce, Effect, Kind, Probe, Send, StartGroup, StopGroup
from hamgr.core.messages import Body, Resync, RetransmitRequest
from hamgr.core.peers.delivery import Delivery
from hamgr.core.peers.membership import Peer

MOST_NAMED = 10


def groups_as_fact(groups: Sequence[str]) -> str:
    """Their names. A long list ends with "..."."""
    return " ".join([*groups[:MOST_NAMED], *["..."] * (len(groups) > MOST_NAMED)])


class Outbox:
    """The effects of the present step. now: its time, in seconds."""

    def __init__(self, peers: Mapping[str, Peer], delivery: Delivery, now: float) -> None:
        self._peers = peers
        self._delivery = delivery
        self.now = now
        self._at_once: list[Effect] = []
        self._prompt: list[Effect] = []
        """Announcements, and starts, stops and probes: a start that waited could be overtaken by a later stop."""
        self.ordered: list[Effect] = []

    def begin(self, now: float) -> None:
        """A new step, with nothing in it."""
        self.now = now
        self._at_once, self._prompt, self.ordered = [], [], []

    def effects(self) -> list[Effect]:
        return [*self._at_once, *self._prompt, *self.ordered]

    def at_once(self, effect: Effect) -> None:
        """It says nothing that a record of this step guards, and must not wait for a slow disk."""
        self._at_once.append(effect)

    def act(self, effect: Probe | StartGroup | StopGroup) -> None:
        """Do this with a group. It waits for no record."""
        self._prompt.append(effect)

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
        self._prompt.append(Announce(kind, text, node, group, link, facts))

    # -- messages that were lost --------------------------------------------------------------------------------

    def send_again(self, peer: Peer, missing: tuple[int, ...]) -> None:
        again = self._delivery.again(peer.name, peer.incarnation, missing)
        for number, body in again.messages:
            self.at_once(Send(peer.name, peer.incarnation, body, number))
        if again.resync:
            self.at_once(Send(peer.name, peer.incarnation, Resync(again.resync)))

    def ask_again(self) -> None:
        for name, life in self._lives().items():
            if missing := self._delivery.due(self.now, name, life):
                self.at_once(Send(name, life, RetransmitRequest(missing)))

    def deadlines(self) -> Iterable[float]:
        return self._delivery.deadlines(self._lives())

    def _lives(self) -> dict[str, int]:
        """The peers that are heard, with their lives."""
        return {peer.name: peer.incarnation for peer in self._peers.values() if peer.heard}
