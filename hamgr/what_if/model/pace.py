"""Leaps over the times in which the nodes only repeat their heartbeats.

A deadtime of 30 s has 600 heartbeats of 50 ms, and nothing comes of them. So the clock leaps to just before the next
deadline. Then the nodes exchange two heartbeats without judging anybody, which makes up for all that were left out.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from hamgr.core.effects import WakeAt
from hamgr.core.events import Event, Tick
from hamgr.core.messages import ArbiterAnswer, Heartbeat
from hamgr.core.node import Node
from hamgr.core.peers.membership import Liveness
from hamgr.sim.engine import Engine

CATCHING_UP = 2
"""Heartbeats: the second one echoes the first."""


class LeapingEngine(Engine):
    """An *appointment* keeps its time. All else belongs to the heartbeats, and leaps with them.

    stirred: something has happened beside heartbeats, since somebody last cleared this.
    """

    def __init__(self) -> None:
        super().__init__()
        self.stirred = False

    def appoint(self, delay: float, action: Callable[..., None], *args: Any, awaited: bool = True) -> None:
        """awaited: the run does not end before it."""
        self.after(delay, self._keep, awaited, action, args)

    def _keep(self, _awaited: bool, action: Callable[..., None], args: tuple[Any, ...]) -> None:
        self.stirred = True
        action(*args)

    def appointments(self) -> list[tuple[float, bool]]:
        """The time of each, and whether it is awaited."""
        return [(time, args[0]) for time, _, action, args in self._heap if action == self._keep]

    def leap(self, seconds: float) -> None:
        self._heap[:] = [
            (time if action == self._keep else time + seconds, made, action, args)
            for time, made, action, args in self._heap
        ]
        heapq.heapify(self._heap)
        self.now += seconds


class LeapingNode(Node):
    _judges_from = float("-inf")

    def hears_again(self, now: float, links: tuple[str, ...], sender: str, life: int, beat: Heartbeat) -> bool:
        """Note a heartbeat that says what the last one said, and decide nothing: the next own one will.

        False if it may change something, and needs a whole step."""
        peer = self.membership.peers[sender]
        if peer.liveness is not Liveness.ALIVE or peer.incarnation != life or peer.others.newcomers:
            return False
        if not all(map(peer.link_up.get, links)) or (self.leases.quorum_lost and self.election.following):
            return False
        self.membership.heartbeat(now, links[0], sender, life, beat)
        peer.link_heard.update(dict.fromkeys(links, now))
        return True

    def is_answered_again(self, now: float, answer: ArbiterAnswer) -> bool:
        """As `hears_again`, for the arbiter."""
        said = self.arbitration.said
        if said is None or not self.arbitration.connected or self.election.claim is not None:
            return False
        if self.leases.quorum_lost or replace(said, echo_us=answer.echo_us) != answer:
            return False
        self.arbitration.answered(now, answer)
        return self.coordinator is None or not self.agenda.decides

    def leap(self, beats: int) -> None:
        seconds = beats * self.spec.timing.keepalive
        self.following._pulses += beats + CATCHING_UP  # its reports keep their rhythm
        self._next_beat += seconds
        self._wake += seconds
        self._judges_from = self._next_beat + (CATCHING_UP - 0.5) * self.spec.timing.keepalive

    def _settle(self, now: float, event: Event) -> None:
        if now >= self._judges_from:
            super()._settle(now, event)
        elif isinstance(event, Tick):
            if now >= self._next_beat:
                self._next_beat += self.spec.timing.keepalive
                self.heartbeats.send(now)
            self._wake = self._next_beat
            self.outbox.at_once(WakeAt(self._wake))
