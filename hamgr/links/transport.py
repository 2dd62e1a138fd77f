"""All links of a node at once: a message goes out on every one, sealed for each, and what comes in is opened."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from hamgr.config.model import Config, LinkConfig
from hamgr.core.messages import Body, Heartbeat, Packet, Parcel, slot
from hamgr.links.codec import MAX_FRAME, Codec, Rejected, RejectReason
from hamgr.links.counters import Counters
from hamgr.links.kinds import LINK_KINDS, SLOW, byte_time
from hamgr.links.link import Link, Local
from hamgr.links.quality import Quality
from hamgr.links.refusals import Refusals
from hamgr.links.wall_clocks import WallClocks
from hamgr.machine import first_look
from hamgr.machine.interface import Interfaces
from hamgr.machine.loading import NETLINK, load_beside

if TYPE_CHECKING:
    from hamgr.machine.addresses import Kernel

LOOK_INTERVAL = 0.02
"""Seconds between two looks at interfaces that go on changing, as when hundreds of addresses are added."""

Deliver = Callable[[str, Packet], None]
LinkChange = Callable[[str, bool, str], None]


@dataclass(slots=True)
class LinkState:
    """What a link said of itself last."""

    config: LinkConfig
    up: bool = True
    detail: str = ""


class Transport:
    """The links of one node; the `Listener` of each of them.

    deliver: called with (link, packet) for each packet that is meant for us. changed: called with (link, up, detail)
    when a link itself goes down or comes up.
    """

    def __init__(self, config: Config, node: str, codec: Codec, deliver: Deliver, changed: LinkChange) -> None:
        self._codec = codec
        self._deliver = deliver
        self._changed = changed
        self._muted = False
        self._spec = config.spec
        self.counters = Counters()
        self.refusals = Refusals(config, node)
        self.wall_clocks = WallClocks(node)
        self.states = {link.name: LinkState(link) for link in config.links if node in link.nodes}
        self._local = Local(node, config.tls, config.spec.name, codec)
        quick = [name for name, state in self.states.items() if state.config.kind not in SLOW]
        self._links = {name: self._make(name) for name in quick or self.states}
        self.quality = {
            (peer, name): Quality() for name, state in self.states.items() for peer in state.config.peers(node)
        }
        """(peer, link) -> how well it works."""
        self._interfaces: Interfaces = {}
        self._kernel: Kernel | None = None
        self._next_look: asyncio.TimerHandle | None = None
        self._looked_at = float("-inf")
        self._reach = {
            peer: [name for name, state in self.states.items() if peer in state.config.nodes]
            for peer in config.spec.names
        }

    async def open(self) -> None:
        """Open all links, or none: raises LinkError for the first that can't be."""
        await self.open_first()
        await self.open_rest()
        await self.follow_interfaces()

    async def open_first(self) -> None:
        """Open those that are quickly there; all of them if none is. Raises LinkError."""
        try:
            self._show(first_look.interfaces())
            for link in self._links.values():
                await link.open()
        except BaseException:
            await self.close()
            raise

    async def open_rest(self) -> None:
        """Open the others. Raises LinkError."""
        try:
            self._show(first_look.interfaces())  # nobody has followed them since the last look
            for name in [name for name in self.states if name not in self._links]:
                link = self._links[name] = self._make(name)
                link.interfaces_changed(self._interfaces)
                await link.open()
        except BaseException:
            await self.close()
            raise

    def _make(self, name: str) -> Link:
        config = self.states[name].config
        return LINK_KINDS[config.kind](config, self._local, self)

    def send(self, to: str, to_incarnation: int, body: Body, number: int = 0) -> None:
        """Send a message to a node, on every link that leads there. A parcel spares the narrow links."""
        if self._muted:
            return
        packet = Packet(self._codec.node, self._codec.incarnation, to, to_incarnation, body, number)
        about = slot(body)
        beats = isinstance(body, Heartbeat)
        now_us = time.monotonic_ns() // 1000
        for name in self._for_parcels(to) if isinstance(body, Parcel) else self._reach[to]:
            if name not in self._links:
                continue
            quality = self.quality[to, name]
            wall_s = self.wall_clocks.to_send(to, name, now_us / 1e6) if beats and to_incarnation else 0
            frame = self._codec.seal(name, packet, quality.clocks(now_us, wall_s) if beats else None)
            if len(frame) > MAX_FRAME:
                # The peer would refuse it, and end a stream that brought it.
                self.failed(name, f"a {type(body).__name__} of {len(frame)} bytes, allowed {MAX_FRAME}")
                continue
            quality.sent(len(frame))
            self._links[name].send(to, frame, about)

    def byte_time(self, to: str) -> float:
        """Seconds for which each byte of a parcel occupies a link to this node; 0 while a network leads there."""
        return max((byte_time(self.states[name].config) for name in self._for_parcels(to)), default=0.0)

    def _for_parcels(self, to: str) -> list[str]:
        networks = [name for name in self._reach[to] if not byte_time(self.states[name].config)]
        lately_us = (time.monotonic() - self._spec.timing.deadtime) * 1e6
        return networks if any(self.quality[to, name].echoed_us > lately_us for name in networks) else self._reach[to]

    def warnings(self) -> tuple[str, ...]:
        """For the status."""
        return (*self.refusals.warnings(), *self.wall_clocks.warnings(time.monotonic()))

    def mute(self) -> None:
        """Send nothing anymore, ever; not what waits either."""
        self._muted = True
        for link in self._links.values():
            link.drop_waiting()

    # -- what the links tell ------------------------------------------------------------------------------------

    def received(
        self, link: str, frame: bytes, source: str, speakers: frozenset[str] | None = None
    ) -> RejectReason | None:
        try:
            unsealed = self._codec.unseal(link, frame, speakers)
        except Rejected as rejected:
            # On a shared medium a node hears all frames, also its own.
            if rejected.reason not in (RejectReason.NOT_FOR_US, RejectReason.REFLECTED) or not self._is_shared(link):
                self.counters.rejected(link, rejected.reason, source)
                self.refusals.received(link, rejected.reason, source)
            return rejected.reason
        packet = unsealed.packet
        quality = self.quality.get((packet.sender, link))
        if quality is None:
            reason = RejectReason.WRONG_LINK if packet.sender in self._reach else RejectReason.UNKNOWN_NODE
            self.counters.rejected(link, reason, source)
            self.refusals.received(link, reason, source, packet.sender)
            return reason
        now_us = time.monotonic_ns() // 1000
        quality.arrived(now_us, len(frame), packet.incarnation, unsealed.sequence, unsealed.clocks)
        self.refusals.heard(packet.sender)
        if unsealed.clocks is not None:
            self.wall_clocks.heard(packet.sender, unsealed.clocks.wall_s, now_us / 1e6)
            self.wall_clocks.measure(packet.sender, packet.incarnation, unsealed.clocks, now_us)
        self._deliver(link, packet)
        return None

    def failed(self, link: str, reason: str) -> None:
        self.counters.of(link).send_failures += 1

    def refused(self, link: str, peer: str, reason: str) -> None:
        self.refusals.refused(peer, reason)

    def changed(self, link: str, up: bool, detail: str) -> None:
        state = self.states[link]
        was_up, state.up, state.detail = state.up, up, detail
        if was_up != up:
            self._changed(link, up, detail)

    def _is_shared(self, link: str) -> bool:
        """Everybody on a shared medium hears what is meant for others."""
        return self.states[link].config.kind in ("broadcast", "multicast")

    # -- what the kernel tells ----------------------------------------------------------------------------------

    async def follow_interfaces(self) -> None:
        """Tell the links of every change of an interface from now on. This loads pyroute2. Raises OSError."""
        await load_beside(NETLINK)
        from hamgr.machine.addresses import Kernel

        self._kernel = kernel = Kernel.join()
        await kernel.filled()
        kernel.watch_any(self._look_soon)
        self._look()

    def _look_soon(self) -> None:
        if self._next_look is None:
            loop = asyncio.get_running_loop()
            self._next_look = loop.call_at(max(self._looked_at + LOOK_INTERVAL, loop.time()), self._look)

    def _look(self) -> None:
        assert self._kernel is not None
        self._next_look, self._looked_at = None, asyncio.get_running_loop().time()
        self._show(self._kernel.interfaces())

    def _show(self, interfaces: Interfaces) -> None:
        if interfaces == self._interfaces:
            return
        self._interfaces = interfaces
        for link in self._links.values():
            link.interfaces_changed(interfaces)

    async def close(self) -> None:
        if self._next_look is not None:
            self._next_look.cancel()
        if self._kernel is not None:
            self._kernel.unwatch_any(self._look_soon)
            self._kernel.leave()
            self._kernel = None
        for link in self._links.values():
            await link.close()
