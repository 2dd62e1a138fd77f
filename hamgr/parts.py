"""All of a daemon that may come a moment after its first heartbeat: operators, fence agents, the arbiter, alerts.

These parts, and the libraries that they need, take longer to load than a short deadtime allows (`bench/start.py`).
"""

from __future__ import annotations

import asyncio
import functools
import logging
from dataclasses import dataclass
from typing import TYPE_CHECKING

from hamgr.admin.drbd import DrbdPeerHandler
from hamgr.admin.fences import FenceHandler
from hamgr.admin.history import FenceHistory
from hamgr.admin.inquiries import InquiryHandler
from hamgr.admin.keys import KeysHandler
from hamgr.admin.links import LinksHandler
from hamgr.admin.push import PushHandler
from hamgr.admin.service import AdminServer, Handlers
from hamgr.alerts.alerts import Alerts
from hamgr.arbiter_session.renewal import Renewal
from hamgr.arbiter_session.stream import ArbiterSession
from hamgr.config.model import Config
from hamgr.core.effects import Kind
from hamgr.core.messages import Packet
from hamgr.fencing.lockout import LockoutWatch
from hamgr.fencing.poweron import Rebooter, Unfencing
from hamgr.fencing.runner import FenceRunner
from hamgr.fencing.trials import FenceTrials
from hamgr.fencing.watch import DeviceWatch
from hamgr.health.readiness import Readiness
from hamgr.health.score import Health
from hamgr.host import Host
from hamgr.links.codec import Codec
from hamgr.links.doubles import Doubles
from hamgr.links.envelope import Envelope
from hamgr.links.ping import Pinger
from hamgr.links.transport import Transport
from hamgr.machine.realtime import enter
from hamgr.resources.route.static_routes import KeptRoutes
from hamgr.state.store import StateStore, Writer

if TYPE_CHECKING:
    from hamgr.arbiter_session.disk import DiskSession
    from hamgr.health.checks import HealthChecks

log = logging.getLogger("hamgr")


@dataclass(frozen=True, slots=True)
class Beginnings:
    """What is there since the first heartbeat."""

    config: Config
    host: Host
    store: StateStore
    writer: Writer
    codec: Codec
    links: Transport
    doubles: Doubles
    health: Health
    pinger: Pinger


class Parts:
    """reload_keys: reads the key file again, for an operator who is named."""

    def __init__(self, first: Beginnings) -> None:
        config, host, links, writer = first.config, first.host, first.links, first.writer
        node, name = host.node, host.node.name
        self._first = first
        warn = functools.partial(host.group_told, "", Kind.WARNING)
        self._drbd = DrbdPeerHandler(name, host.status, links)
        self._inquiries = InquiryHandler(name, host.status, links, host.balance)
        self._push = PushHandler(config, name, host, links, writer, Envelope(first.codec), warn)
        self._history = FenceHistory(config, name, host, links, writer, first.store.history())
        self._history.recover(first.store.unhistoric())
        self._arbiter = _arbiter_session(config, first.codec, host, first.doubles)
        identity = config.arbiter.identity if config.arbiter is not None else None
        self._renewal = Renewal(identity, config.path) if identity is not None else None
        self._fencer = FenceRunner(config, name)
        trials = FenceTrials(config, name, self._fencer, host.status)
        self._fences = FenceHandler(config, name, host.status, links, trials.now)
        self._devices = DeviceWatch(
            config.fence_devices, name, config.spec.names, config.fence_check_interval, trials.now, host.device_told
        )
        host.fence_devices = self._devices.status
        self._rebooter = Rebooter(config, self._fencer, host.device_told)
        self._lockout = LockoutWatch(
            self._fencer.letting_in, self._fencer, lambda: node.member.hands_off, host.shut_out
        )
        self._unfencing = Unfencing(
            self._fencer.letting_in,
            [group.name for group in config.groups],
            self._fencer,
            lambda group, reason: host.group_unready(group, "unfencing", reason, True),
            host.device_told,
            self._lockout.start,
        )
        self._checks = _health_checks(config, first.health)
        self._routes = KeptRoutes(
            [route for route in config.routes if route.node == name], functools.partial(host.group_told, "")
        )
        self._links_handler = LinksHandler(host.status, links, host.lateness, first.pinger, self._checks)
        self._keys = KeysHandler(host.status, first.codec, config.key_file, with_arbiter=identity is None)
        self.reload_keys = self._keys.reload
        self._alerts = Alerts(config, name, lambda: node.election.following, warn)
        host.alert_faults = self._alerts.faults
        self._readiness = Readiness(config, host, links, writer, first.codec, functools.partial(host.group_told, ""))
        host.unready = self._readiness.added
        handlers = Handlers(
            self._links_handler, self._keys, self._push, self._history, self._alerts.test, self._drbd, self._fences,
            self._inquiries,
        )  # fmt: skip
        self._admin = AdminServer(config.admin_socket, host, handlers)

    def takes(self, packet: Packet) -> bool:
        """Is the packet for one of the handlers? If so, it is dealt with."""
        handlers = (self._readiness, self._push, self._history, self._drbd, self._fences, self._inquiries)
        return any(handler.takes(packet) for handler in handlers)

    async def start(self, complete: asyncio.Event) -> None:
        """complete: set when groups may be started. Raises AdminError."""
        first, fencer = self._first, self._rebooter if self._first.config.fence_reboots else self._fencer
        first.host.complete(self._arbiter, fencer, self._history.note, self._push.bring)
        self._alerts.start(first.host.events)
        if self._arbiter is not None:
            await self._arbiter.start()
        await self._admin.start()
        self._routes.start()
        if self._checks is not None:
            self._checks.start()
        if self._renewal is not None:
            self._renewal.start()
        self._history.start()
        await self._fencer.start()
        self._unfencing.start()
        self._devices.start()
        self._readiness.start()
        complete.set()

    def realtime(self) -> None:
        """Have the scheduler prefer this process, as the configuration wants it."""
        config = self._first.config
        found = self._links_handler.realtime = enter(config.realtime_priority, lock=config.realtime)
        asked_in_vain = config.realtime and not found.complete
        log.log(logging.WARNING if asked_in_vain else logging.INFO, "realtime: %s", found.detail)

    async def close(self) -> None:
        await self._readiness.close()
        await self._push.close()
        await self._drbd.close()
        await self._inquiries.close()
        await self._history.close()
        self._routes.close()
        if self._renewal is not None:
            await self._renewal.close()
        if self._checks is not None:
            await self._checks.close()
        if self._arbiter is not None:
            await self._arbiter.close()
        await self._devices.close()
        await self._unfencing.close()
        await self._lockout.close()
        await self._rebooter.close()
        await self._fences.close()
        await self._fencer.close()
        await self._admin.close()
        await self._alerts.close()


def _health_checks(config: Config, health: Health) -> HealthChecks | None:
    """Loaded with what it needs to run programs only where there is one to run."""
    if not config.health_checks:
        return None
    from hamgr.health.checks import HealthChecks

    return HealthChecks(config.health_checks, health.checked)


def _arbiter_session(config: Config, codec: Codec, host: Host, doubles: Doubles) -> ArbiterSession | DiskSession | None:
    arbiter = config.arbiter
    if arbiter is None or not arbiter.disks:
        return ArbiterSession.of(config, codec, host.arbiter_answered, host.arbiter_lost, doubles.reported)
    from hamgr.arbiter_session.disk import DiskSession

    return DiskSession(
        arbiter.disks[codec.node],
        config.spec.name,
        codec.node,
        codec.incarnation,
        config.state_dir,
        config.spec.timing.deadtime,
        host.arbiter_answered,
        host.arbiter_lost,
    )
