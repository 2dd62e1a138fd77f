"""The proof that each link could carry the heartbeats alone.

No link is muted, for that would not be harmless. Every heartbeat travels on every link, so the arrivals on one link
show what a node would have heard without the others. Each node watches what comes in; together they see both ways.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass

from hamgr.config.durations import show
from hamgr.config.model import Config
from hamgr.core.peers.membership import Membership
from hamgr.drill.results import Fault, Outcome

LOOKS = 5
"""In each warntime."""

LONGEST_STEP = 0.25
"""Seconds between two looks."""


@dataclass(slots=True)
class Silence:
    """The longest silence of one peer on one link, from looks at the time of its last heartbeat. All in seconds.

    Time in which this daemon did not run is nobody's silence: between two looks, no more than `most` passes.
    """

    most: float
    looked: float
    lasts: float = 0.0
    longest: float = 0.0

    def look(self, now: float, heard: float) -> None:
        if heard > self.looked:
            self.longest = max(self.longest, self.lasts + min(heard - self.looked, self.most))
            self.lasts = min(now - heard, self.most)
        else:
            self.lasts += min(now - self.looked, self.most)
        self.longest, self.looked = max(self.longest, self.lasts), now


class LinkProof:
    def __init__(self, config: Config, membership: Membership) -> None:
        self._membership = membership
        self._node = membership.me
        self._seconds = max(config.drill.link_time, 2 * config.spec.timing.warntime)
        self._warntime = config.spec.timing.warntime
        self._peers = {link.name: link.peers(self._node) for link in config.links if link.peers(self._node)}
        self.subjects = tuple(self._peers)

    async def prove(self, *, asked: bool) -> list[Outcome]:
        peers, began = self._membership.peers, time.monotonic()
        step = min(self._warntime / LOOKS, LONGEST_STEP)
        lives = {name: peer.incarnation for name, peer in peers.items() if peer.heard}
        silences = {(link, peer): Silence(2 * step, began) for link in self._peers for peer in self._peers[link]}
        while time.monotonic() < began + self._seconds:
            await asyncio.sleep(step)
            now = time.monotonic()
            for (link, peer), silence in silences.items():
                silence.look(now, peers[peer].link_heard.get(link, 0.0))
            lives = {
                name: life for name, life in lives.items() if peers[name].heard and peers[name].incarnation == life
            }
        return [
            self._outcome(link, {peer: silences[link, peer].longest for peer in names if peer in lives})
            for link, names in self._peers.items()
        ]

    def _outcome(self, link: str, longest: dict[str, float]) -> Outcome:
        """longest: of the peers that were online all the time."""
        limit = f"warntime is {show(self._warntime)}"
        cure = (
            f"Check the cables, switch ports and firewalls of link {link}; `hamgr links` shows what it loses."
            " If the link is only slow, raise timing.warntime"
        )
        faults = tuple(
            Fault(
                f"the way from {peer}",
                f"{self._node} did not hear {peer} on {link} for {seconds:.2f} s ({limit})."
                f" With this link alone, it would have suspected {peer}",
                cure,
            )
            for peer, seconds in longest.items()
            if seconds >= self._warntime
        )
        if away := [peer for peer in self._peers[link] if peer not in longest]:
            return Outcome(link, f"not online all the time: {', '.join(away)}", faults, whole=False)
        text = f"the longest silence in {show(self._seconds)} was {max(longest.values()):.2f} s ({limit})"
        return Outcome(link, text, faults)
