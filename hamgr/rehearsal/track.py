"""Whether a group served, from the questions of its client. Times are seconds of any one clock.

An outage begins with a question that is never answered. So an answer that is only late, on a busy machine, is none.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from dataclasses import dataclass

LOST = 1.0
"""Seconds after which no answer is expected anymore."""

OVERDUE = 0.2
"""Seconds without an answer after which nobody can say where the group serves."""


@dataclass(slots=True)
class _Question:
    """nodes: those that can have served it, by their services and by the answers so far. open: addresses."""

    number: int
    asked: float
    nodes: set[str]
    open: set[str]
    answered: float


class Track:
    """outage: the seconds of all outages that have ended. changed: when the last one began or ended."""

    def __init__(self, addresses: Collection[str]) -> None:
        self._addresses = addresses
        self._questions: deque[_Question] = deque()
        self._node = ""
        self.outage = 0.0
        self.changed = 0.0

    def node(self, now: float) -> str:
        """Where it serves; "" if nowhere."""
        return "" if self._questions and now - self._questions[0].asked > OVERDUE else self._node

    def ask(self, number: int, now: float, whole: Collection[str]) -> None:
        """A question goes to each address. whole: the nodes on which all its services run now."""
        self._questions.append(_Question(number, now, set(whole), set(self._addresses), now))
        while self._questions and (not self._questions[0].open or now - self._questions[0].asked > LOST):
            self._judge(self._questions.popleft())

    def answer(self, number: int, now: float, address: str, node: str) -> None:
        question = next((one for one in reversed(self._questions) if one.number == number), None)
        if question is None:
            return
        question.open.discard(address)
        question.nodes &= {node}
        question.answered = now
        # Answers keep their order, so no earlier question will get one.
        while not question.open and self._questions and self._questions[0].number <= number:
            self._judge(self._questions.popleft())

    def _judge(self, question: _Question) -> None:
        nodes = () if question.open else question.nodes
        node = self._node if self._node in nodes else min(nodes, default="")
        if node == self._node:
            return
        # The kernel holds questions back while it looks for the address, so an outage ends only with the answer.
        at = question.answered if node else question.asked
        if not self._node:
            self.outage += at - self.changed
        self._node, self.changed = node, at
