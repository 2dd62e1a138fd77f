"""Builds the parts that the first heartbeat needs. Each import here delays that heartbeat (`bench/start.py`)."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
from collections.abc import Awaitable, Callable, Sequence

from hamgr.admin.events import EventLog
from hamgr.admin.gaps import Gaps
from hamgr.config.model import GUARD_SUFFIX, Config, SelfFence
from hamgr.core.effects import Kind
from hamgr.core.messages import Packet
from hamgr.core.node import Node
from hamgr.daemon.failback_windows import FailbackWindows
from hamgr.daemon.groups import Groups
from hamgr.daemon.signals import Record
from hamgr.guard.client import GuardClient, GuardSettings
from hamgr.guard.orders import Order
from hamgr.health.score import Health
from hamgr.host import Host, World
from hamgr.links.codec import Codec
from hamgr.links.duplicate_node import Doubles
from hamgr.links.keys import load_keys
from hamgr.links.ping import Pinger
from hamgr.links.transport import Transport
from hamgr.machine import hardware
from hamgr.replay.recorder import Recorder
from hamgr.resources.started_groups import started_groups
from hamgr.state.binding import bind
from hamgr.state.changeover import read_step
from hamgr.state.store import StateStore
from hamgr.state.writer import Writer


class Early:
    """Starts nothing. Raises StoreError, KeyFileError or LinkError."""

    def __init__(self, config: Config, name: str) -> None:
        self.config = config
        keys = load_keys(config.key_file)
        self.store = store = StateStore(config.state_dir, config.spec.name, name)
        with store.without_waiting():
            machine = bind(store, hardware.look())
            incarnation = store.next_incarnation()
            begun = started_groups(store, [group.name for group in config.groups])
        loop = asyncio.get_running_loop()
        watches = read_step(config.state_dir).only_watches
        newborn = functools.partial(
            Node, config.spec, name, incarnation, store.load(), loop.time(), config.digest, machine, begun, watches
        )
        self.host = host = Host(newborn(), EventLog(name))
        gaps = functools.partial(Gaps, host.free_for)
        self.recorder = Recorder(host.node, newborn, config.state_dir, config.events.replay_mb, gaps)
        host.decide = self.recorder.step
        self.codec = Codec(config.spec.name, name, keys.keys, keys.active, incarnation)
        self.writer = Writer(store, loop.call_soon_threadsafe)

        self.packet_handlers: Sequence[Callable[[Packet], bool]] = ()
        """They see each packet before the node does. One that returns True keeps the packet for itself."""
        self.links = Transport(config, name, self.codec, self._received, host.link_changed)
        self.doubles = Doubles(name, functools.partial(host.group_told, "", Kind.SPLIT_BRAIN))
        self.links.counters = self.doubles
        host.link_warnings = lambda: (*self.doubles.warnings(), *self.links.warnings())

        self.health = Health(host.health_changed)
        self.pinger = Pinger(config.pings, self.health.pinged)
        self.groups = Groups(config, host, self.health)
        self.windows = FailbackWindows(
            {group.name: group.failback_window for group in config.groups if group.failback_window is not None},
            host.failback_closed,
        )
        self.guard = None if watches else _guard(config, name, self.groups, host)
        self.world = World(self.links, None, None, self.groups, self.writer, guard=self.guard)
        self.signal_recorder: Record | None = None
        """The audit record is a late part."""

    async def record_signal(self, signal: str, method: str, work: Awaitable[tuple[bool, str]]) -> None:
        await (self.signal_recorder(signal, method, work) if self.signal_recorder else work)

    def _received(self, link: str, packet: Packet) -> None:
        if not any(takes(packet) for takes in self.packet_handlers):
            self.host.received(link, packet)


def _guard(config: Config, node: str, groups: Groups, host: Host) -> GuardClient | None:
    """Who ends what runs here if this daemon can't; None when nobody shall, and no watchdog is to be fed."""
    watchdog = config.watchdogs.get(node)
    ends = config.self_fence is not SelfFence.NONE
    if watchdog is None and not ends:
        return None
    settings = GuardSettings(
        config.admin_socket.with_name(config.admin_socket.name + GUARD_SUFFIX),
        trigger=str(config.sysrq_trigger) if config.self_fence is SelfFence.REBOOT else "",
    )
    if watchdog is not None:
        settings = dataclasses.replace(
            settings,
            device=str(watchdog.device),
            timeout=watchdog.timeout,
            pretimeout=watchdog.pretimeout,
            ioctls=watchdog.ioctls,
        )

    def orders() -> list[Order]:
        names = [group.name for group in reversed(config.groups)] if ends else []
        return [order for name in names for order in groups[name].emergency()]

    return GuardClient(settings, orders, host.guard_changed)
