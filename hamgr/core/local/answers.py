"""Operators' requests, and the answers to them: each is answered exactly once, whatever becomes of it on its way."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from hamgr.core.effects import Reply, Send
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward, ForwardReply
from hamgr.core.peers.membership import Membership

REMEMBERED = 64
"""Answers that a coordinator keeps, so that a repeated request is not carried out twice."""


class Requester(NamedTuple):
    """The node at which an operator asked, its life (incarnation), and the number of the request in that life."""

    node: str
    life: int
    request: int


@dataclass(slots=True)
class OpenRequest:
    """A request of an operator at this node that is not answered yet.

    forward: None for what this node decides itself. by, life, epoch: the coordinator that has it, "" for none.
    """

    until: float
    forward: Forward | None = None
    by: str = ""
    life: int = 0
    epoch: int = 0

    def to_forward(self, forward: Forward) -> None:
        self.forward = forward

    def passed_to(self, by: str, life: int, epoch: int) -> None:
        self.by, self.life, self.epoch = by, life, epoch


class Answers:
    """open: the requests at this node that wait for an answer, by their numbers."""

    def __init__(self, me: ThisNode, outbox: Outbox, membership: Membership) -> None:
        self._me = me
        self._outbox = outbox
        self._membership = membership
        self.open: dict[int, OpenRequest] = {}
        self._given: dict[Requester, ForwardReply | int] = {}
        """What was answered as coordinator, or the epoch in which it is carried out."""

    def expect(self, request: int, until: float) -> None:
        """An operator at this node waits for an answer."""
        self.open[request] = OpenRequest(until)

    def given(self, requester: Requester) -> ForwardReply | int | None:
        return self._given.get(requester)

    def carried_out(self, requester: Requester, epoch: int) -> None:
        """The coordinator of this epoch sees to it."""
        while len(self._given) >= REMEMBERED:
            del self._given[next(iter(self._given))]
        self._given[requester] = epoch

    def answer(self, requester: Requester, done: bool, text: str) -> None:
        """As coordinator."""
        reply = ForwardReply(requester.request, done, text)
        self._given[requester] = reply
        if requester.node == self._me.name:
            self.reply(requester.request, done, text)
        elif requester.life == self._membership.peers[requester.node].incarnation:
            self._outbox.send(requester.node, reply)

    def reply(self, request: int, done: bool, text: str) -> None:
        """To an operator at this node, once."""
        if self.open.pop(request, None) is not None:
            self._outbox.emit(Reply(request, done, text))

    def unwritten(self, answer: Reply | Send, reason: str) -> None:
        """An answer stood behind a record that can't be written, and was not given."""
        text = f"the change was not saved: the state directory of {self._me.name} can't be written ({reason})"
        if isinstance(answer, Reply):
            self._outbox.emit(Reply(answer.request, False, text))
        elif isinstance(answer.body, ForwardReply):
            self.answer(Requester(answer.to, answer.to_incarnation, answer.body.request), False, text)
