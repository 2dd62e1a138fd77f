"""Notes the steps of a node as they are. Events and effects never change, so others can encode them later."""

from __future__ import annotations

from collections import deque

from hamgr.core.effects import AskArbiter, Effect, FeedWatchdog, Send, WakeAt
from hamgr.core.events import Event
from hamgr.core.node import Node

ROUTINE = frozenset({Send, AskArbiter, WakeAt, FeedWatchdog})
"""The effects of an idle cluster. Each other effect is a decision."""

Result = list[Effect] | Exception


class Witness:
    """steps: the time, the event and the result of each, until somebody takes them out."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.steps: deque[tuple[float, Event, Result]] = deque()

    def step(self, now: float, event: Event) -> list[Effect]:
        """As `Node.step`."""
        try:
            effects = self.node.step(now, event)
        except Exception as error:
            self.steps.append((now, event, error))
            raise
        self.steps.append((now, event, effects))
        return effects
