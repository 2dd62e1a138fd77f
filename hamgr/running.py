"""Runs one node: reads the configuration, has the node heard, adds the other parts, and waits for the end."""

from __future__ import annotations

import argparse
import asyncio
import dataclasses
import functools
import gc
import importlib
import logging
import os
import signal
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING

from hamgr import __version__
from hamgr.admin.events import EventLog
from hamgr.admin.socket_file import AdminError, free
from hamgr.config.change.switch_config import put_in_place
from hamgr.config.local import hindrances, local_warnings, other_manager
from hamgr.config.model import DEFAULT_CONFIG, GUARD_SUFFIX, Config, SelfFence
from hamgr.config.problems import ConfigError, NotYet
from hamgr.config.source import Loaded, load
from hamgr.core.effects import Kind
from hamgr.core.events import Verb
from hamgr.core.messages import Packet
from hamgr.core.node import Node
from hamgr.guard.client import Guarding, GuardSettings
from hamgr.guard.orders import Order
from hamgr.health.score import Health
from hamgr.host import Host, World
from hamgr.links.codec import Codec
from hamgr.links.doubles import Doubles
from hamgr.links.keys import KeyFileError, load_keys
from hamgr.links.link import LinkError
from hamgr.links.ping import Pinger
from hamgr.links.transport import Transport
from hamgr.machine import hardware
from hamgr.machine.logs import log_to
from hamgr.machine.spare import spare
from hamgr.machine.start_priority import calm, hurry
from hamgr.resources.group import GroupRunner
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.resource import Surroundings
from hamgr.resources.started_groups import StartRecord, started_groups
from hamgr.resources.systemd.drop_ins import tidy
from hamgr.state.binding import bind
from hamgr.state.store import StateStore, StoreError, Writer
from hamgr.windows import FailbackWindows

if TYPE_CHECKING:
    from hamgr.parts import Parts

log = logging.getLogger("hamgr")

USAGE = 2
"""Exit code of everything that must be mended in a file or on the command line before hamgrd can start."""


BROKEN = 70
"""Exit code after a fault of this program (EX_SOFTWARE, sysexits(3))."""


LOOK_AGAIN = 1.0
"""Seconds between two looks at a network that is not up yet, before anything runs."""

RESTART = 75
"""What `run` gives back when the daemon is to start anew, with another configuration (EX_TEMPFAIL, sysexits(3))."""


async def run(config: Config, node_name: str) -> int:
    """Run the node until it left cleanly or was told twice to end; returns the exit code.

    After a crash the other nodes count the silence: the first heartbeat leaves before all that it does not need
    (`hamgr.parts`) is even loaded.

    Raises StoreError, KeyFileError or LinkError before anything was started, and AdminError after the node has left.
    """
    keys = load_keys(config.key_file)
    store = StateStore(config.state_dir, config.spec.name, node_name)
    with store.without_waiting():
        machine = bind(store, hardware.look())
        incarnation = store.next_incarnation()
        begun = started_groups(store, [group.name for group in config.groups])
    loop = asyncio.get_running_loop()
    events = EventLog(node_name)
    node = Node(config.spec, node_name, incarnation, store.load(), loop.time(), config.digest, machine, begun)
    host = Host(node, events)
    codec = Codec(config.spec.name, node_name, keys.keys, keys.active, incarnation)
    writer = Writer(store, loop.call_soon_threadsafe)
    parts: Parts | None = None

    def received(link: str, packet: Packet) -> None:
        if parts is None or not parts.takes(packet):
            host.received(link, packet)

    links = Transport(config, node_name, codec, received, host.link_changed)
    doubles = Doubles(node_name, functools.partial(host.group_told, "", Kind.SPLIT_BRAIN))
    links.counters = doubles
    host.strangers = lambda: (*doubles.warnings(), *links.refusals.warnings())
    health = Health(host.health_changed)
    pinger = Pinger(config.pings, health.pinged)
    complete = asyncio.Event()
    groups = Groups(config, host, health, complete)
    windows = FailbackWindows(
        {group.name: group.failback_window for group in config.groups if group.failback_window is not None},
        host.failback_closed,
    )
    guard = _guarding(config, node_name, groups, host)
    try:
        free(config.admin_socket)
        await links.open_first()
        await pinger.start()
        windows.start()
        if guard is not None and node_name in config.watchdogs:
            # Until it is fed we are unfit, and groups would begin elsewhere.
            await guard.start()
        _end_on_signals(loop, host)
        host.begin(World(links, None, None, groups, writer, guard=guard))
        if guard is not None and node_name not in config.watchdogs:
            guard.begin()
        # In a thread: heartbeats go on meanwhile.
        await asyncio.to_thread(_load_parts)
        from hamgr.parts import Beginnings, Parts

        parts = Parts(Beginnings(config, host, store, writer, codec, links, doubles, health, pinger))
        _reload_on_hangup(loop, parts)
        try:
            await links.open_rest()
            await parts.start(complete)
        except (LinkError, AdminError):
            # The others have heard us: without a farewell they would fence this machine.
            await host.ask(Verb.LEAVE, "", "", "hamgrd")
            await host.ended.wait()
            raise
        for name in [group.name for group in config.groups]:
            await groups[name].prepare()
        await tidy()
        # All that lives as long as the daemon is made by now: the collector need not walk it again.
        gc.collect()
        gc.freeze()
        calm()
        spare.hold()
        if config.preferred:
            parts.realtime()
        log.info("hamgrd: %s of cluster %s is up", node_name, config.spec.name)
        await host.ended.wait()
        if host.broken:
            return BROKEN
        return RESTART if host.restarts else 0
    finally:
        await host.close()
        if guard is not None:
            await guard.close()
        for group in groups.values():
            await group.close()
        windows.close()
        await pinger.close()
        if parts is not None:
            await parts.close()
        await links.close()
        writer.close()
        store.close()


def _load_parts() -> None:
    """A thread that has the interpreter and is not scheduled would hold the heartbeats up."""
    hurry()
    try:
        importlib.import_module("hamgr.parts")
    finally:
        calm()


class Groups(dict[str, GroupRunner]):
    """Who runs each group, by its name. They are made when they are first asked for: that loads a kind of resource."""

    def __init__(self, config: Config, host: Host, health: Health, complete: asyncio.Event) -> None:
        super().__init__()
        self._config, self._host, self._health, self._complete = config, host, health, complete
        self._configs = {group.name: group for group in config.groups}

    def __missing__(self, name: str) -> GroupRunner:
        around = _surroundings(self._config, self._host, self._health, name)
        record = StartRecord(self._config.state_dir, name)
        made = self[name] = GroupRunner(
            self._configs[name], self._host.group_reported, around, self._complete, record, self._host.group_unasked
        )
        return made


def _guarding(config: Config, node: str, groups: Groups, host: Host) -> Guarding | None:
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

    return Guarding(settings, orders, host.guard_changed)


def _surroundings(config: Config, host: Host, health: Health, group: str) -> Surroundings:
    spec, node = config.spec.group(group), host.node
    nodes = spec.nodes or config.spec.names
    return Surroundings(
        config.spec.name,
        node.name,
        config.spec.names,
        group,
        config.state_dir,
        functools.partial(host.group_told, group),
        group_nodes=nodes,
        candidate=spec.enabled and node.name in nodes,
        hands_off=lambda: node.member.hands_off,
        may_mend=functools.partial(host.may_mend, group),
        hindered=functools.partial(health.hindered, group),
        unready=functools.partial(host.group_unready, group),
        node_addresses={ip: name for link in config.links for name, ip in link.addresses.items()},
    )


def _end_on_signals(loop: asyncio.AbstractEventLoop, host: Host) -> None:
    """The first SIGTERM or SIGINT leaves the cluster cleanly; the second ends at once, and others will fence us."""
    tasks: set[asyncio.Task[tuple[bool, str]]] = set()

    def asked(number: int) -> None:
        if tasks:
            log.warning("second signal %d: ending without leaving the cluster", number)
            host.ended.set()
            return
        log.info("signal %d: leaving the cluster", number)
        tasks.add(loop.create_task(host.ask(Verb.LEAVE, "", "", f"signal {number}")))

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, asked, number)


def _reload_on_hangup(loop: asyncio.AbstractEventLoop, parts: Parts) -> None:
    """SIGHUP reads the key file again, as `hamgr key reload` does."""
    tasks: set[asyncio.Task[tuple[bool, str]]] = set()

    def asked() -> None:
        task = loop.create_task(parts.reload_keys("SIGHUP"))
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    loop.add_signal_handler(signal.SIGHUP, asked)


def _load(path: Path, node: str) -> Loaded:
    """The configuration, once it can be told: with Heartbeat's files, only an interface that is up says who is who."""
    told = ""
    while True:
        try:
            return load(path, RESOURCE_KINDS, node)
        except NotYet as error:
            if told != str(error):
                log.warning("waiting for the network: %s", error)
                told = str(error)
            time.sleep(LOOK_AGAIN)


def _switched(loaded: Loaded) -> bool:
    """Was a configuration committed that is put into the file only now?"""
    config, node = loaded.config, loaded.node
    return config.path.is_file() and node in config.spec.names and put_in_place(config, node)


def main(argv: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="hamgrd", description="The node daemon of hamgr.")
    parser.add_argument("--config", type=Path, default=DEFAULT_CONFIG, help=f"configuration file ({DEFAULT_CONFIG})")
    parser.add_argument("--ha-dir", type=Path, dest="config", metavar="DIR", help="or a directory of Heartbeat's files")
    parser.add_argument("--node", default="", help="this node's name (the host name)")
    parser.add_argument("--debug", action="store_true", help="log more")
    parser.add_argument("--version", action="version", version=f"hamgrd {__version__}")
    options = parser.parse_args(argv)
    lines = log_to(sys.stderr, logging.DEBUG if options.debug else logging.INFO)
    try:
        loaded = _load(options.config, options.node)
        if _switched(loaded):
            node = loaded.node
            loaded = _load(options.config, node)
            log.info("%s is the pushed configuration (%s) now", options.config, loaded.config.digest)
            if node not in loaded.config.spec.names:
                log.info("%s belongs to cluster %s no more: hamgrd ends", node, loaded.config.spec.name)
                return 0
        config, node = loaded.config, loaded.node
        lines.write_also(config.log_file, config.syslog)
        problems = [*other_manager(config), *hindrances(config, node, RESOURCE_KINDS)]
        if problems:
            raise ConfigError(tuple(map(loaded.located, problems)))
        for warning in (*loaded.warnings, *local_warnings(config, node)):
            log.warning("%s", warning)
        code = asyncio.run(run(config, node))
    except (ConfigError, KeyFileError, StoreError, LinkError, AdminError) as error:
        lines.close()  # so that the error stands at the end, whole
        print(f"hamgrd: {error}", file=sys.stderr)
        return USAGE
    finally:
        lines.close()
    if code == RESTART:
        # The same process: whoever watches it sees no end. How it is scheduled would stay, from the first moment on.
        calm()
        os.execv(sys.executable, sys.orig_argv)
    return code
