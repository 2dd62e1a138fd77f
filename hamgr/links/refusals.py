"""Says why a node that speaks is not heard: another key, another cluster, other certificates, or no node of this one.

The side that looks at its status then finds the cause there, and not only a node that seems dead.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from hamgr.config.model import Config
from hamgr.links.codec import RejectReason
from hamgr.links.wall_clocks import doubt_of_clocks
from hamgr.machine.words import different_keys

OVER = 30.0
"""Seconds after which a cause that was not seen again counts as mended."""

MOST = 16
"""Causes that are kept: what strangers send must not fill the memory."""


class Refusals:
    """What was refused lately, as sentences for the status of `node`."""

    def __init__(self, config: Config, node: str, clock: Callable[[], float] = time.monotonic) -> None:
        self._config = config
        self._node = node
        self._clock = clock
        self._peers = {
            (link.name, address): name
            for link in config.links
            for name, address in link.addresses.items()
            if name != node
        }
        self._seen: dict[str, float] = {}
        """Sentence -> when it was true last."""
        self._heard: dict[str, float] = {}
        self._anonymous: dict[str, tuple[float, str]] = {}
        """A link without addresses -> when a frame with another key came last, and from where."""

    def heard(self, peer: str) -> None:
        """A frame of this peer was accepted."""
        self._heard[peer] = self._clock()

    def received(self, link: str, reason: RejectReason, source: str, sender: str = "") -> None:
        """A frame was refused. sender: who says to have sent it, if it has this cluster's key."""
        peer = next((name for (on, address), name in self._peers.items() if on == link and _is(source, address)), "")
        if reason is RejectReason.UNKNOWN_NODE:
            self._note(
                f"{sender} speaks as a node of this cluster, but the configuration of {self._node} does not list"
                f" it. If you removed it, stop its hamgrd. If it is new, run: hamgr node add {sender}"
            )
        elif reason is RejectReason.OTHER_CLUSTER:
            self._note(
                f"{peer or source} belongs to another cluster, but uses this cluster's key: give each cluster its"
                " own key"
            )
        elif reason is RejectReason.UNAUTHENTICATED and peer:
            self._note(self._keys(peer))
        elif reason is RejectReason.UNAUTHENTICATED and not any(on == link for on, _address in self._peers):
            self._anonymous[link] = (self._clock(), source)

    def refused(self, peer: str, reason: str) -> None:
        """A peer wants no stream of ours, or has not proven who it is."""
        found = ""
        if reason == RejectReason.UNAUTHENTICATED.value:
            found = self._keys(peer)
        elif reason == RejectReason.OTHER_CLUSTER.value:
            found = f"{peer} belongs to another cluster, which has the same key"
        elif reason == RejectReason.UNKNOWN_NODE.value:
            found = f"{peer} has no node {self._node}: it was removed, or not added there yet"
        elif doubt := doubt_of_clocks(reason):
            found = f"{self._node} refuses {peer}: {doubt}"
        elif any(word in reason.lower() for word in ("certificate", "verification")):
            found = f"{self._node} and {peer} do not accept each other's certificates; do both have the same ca?"
        if found:
            self._note(found)

    def warnings(self) -> tuple[str, ...]:
        now = self._clock()
        certain = [text for text, at in self._seen.items() if now - at < OVER]
        return (*certain, *(text for peer, text in self._guesses(now).items() if self._keys(peer) not in certain))

    def _guesses(self, now: float) -> dict[str, str]:
        """On a broadcast, a serial line or a disk, a refused frame names no sender. It may be any silent peer's."""
        found = {}
        for link in self._config.links:
            at, source = self._anonymous.get(link.name, (-OVER, ""))
            for peer in link.peers(self._node) if now - at < OVER else ():
                if at - self._heard.get(peer, float("-inf")) > self._config.spec.timing.deadtime:
                    found[peer] = (
                        f"{different_keys(peer, self._node)[1]}: link {link.name} gets packets with another key from"
                        f" {source}; compare {self._config.key_file} on both nodes"
                    )
        return found

    def _keys(self, peer: str) -> str:
        return f"{different_keys(peer, self._node)[0]}: copy the right {self._config.key_file} to the other one"

    def _note(self, text: str) -> None:
        self._seen.pop(text, None)
        self._seen[text] = self._clock()
        if len(self._seen) > MOST:
            del self._seen[next(iter(self._seen))]


def _is(source: str, address: str) -> bool:
    """Whether a frame came from there. source: an address, or gRPC's "ipv4:ADDRESS:PORT"."""
    return source == address or source.removeprefix("ipv4:").rpartition(":")[0] == address or f"[{address}]" in source
