"""Builds the parts that may come a moment after the first heartbeat: operators, fence agents, the arbiter, alerts.

These parts, and the libraries that they need, take longer to load than a short deadtime allows (`bench/start.py`).
"""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable
from typing import TYPE_CHECKING

from hamgr.admin.audit.recorder import Recorder
from hamgr.admin.changeover import ChangeoverHandler
from hamgr.admin.description import DescriptionHandler
from hamgr.admin.drbd import DrbdPeerHandler
from hamgr.admin.fences import FenceHandler
from hamgr.admin.history import FenceHistory
from hamgr.admin.inquiries import InquiryHandler
from hamgr.admin.journal.journal import Journal
from hamgr.admin.keys import KeysHandler
from hamgr.admin.links import LinksHandler
from hamgr.admin.parcels import Parcels
from hamgr.admin.push import PushHandler
from hamgr.admin.report.handler import ReportHandler
from hamgr.admin.service import AdminServer, Handlers
from hamgr.alerts.alerts import Alerts
from hamgr.arbiter_session.renewal import Renewal
from hamgr.arbiter_session.stream import ArbiterSession
from hamgr.config.model import Config
from hamgr.core.effects import Kind
from hamgr.daemon.drills import drills_of
from hamgr.daemon.early import Early
from hamgr.fencing.daemon_trials import FenceTrials
from hamgr.fencing.device_monitor import DeviceWatch
from hamgr.fencing.lockout import LockoutWatch
from hamgr.fencing.poweron import Rebooter, Unfencing
from hamgr.fencing.runner import FenceRunner
from hamgr.health.readiness import Readiness
from hamgr.health.score import Health
from hamgr.host import Host
from hamgr.links.codec import Codec
from hamgr.links.duplicate_node import Doubles
from hamgr.links.envelope import Envelope
from hamgr.machine.realtime import enter
from hamgr.resources.route.static_routes import KeptRoutes

if TYPE_CHECKING:
    from hamgr.admin.port.keeper import PortKeeper
    from hamgr.arbiter_session.disk import DiskSession
    from hamgr.health.checks import HealthChecks

log = logging.getLogger("hamgr")


class Late:
    """Starts nothing."""

    def __init__(self, early: Early) -> None:
        config, host, links, writer = early.config, early.host, early.links, early.writer
        node, name = host.node, host.node.name
        self._early = early
        tell = functools.partial(host.group_told, "")
        warn = functools.partial(tell, Kind.WARNING)

        self.drbd = DrbdPeerHandler(name, host.status, links)
        self.inquiries = InquiryHandler(name, host.status, links, host.balance)
        self.push = PushHandler(config, name, host, links, writer, Envelope(early.codec), warn)
        self.history = FenceHistory(config, name, host, links, writer, early.store.history())
        self.history.recover(early.store.unhistoric())
        peers = node.membership.peers
        parcels = Parcels(links, lambda: {peer.name: peer.incarnation for peer in peers.values() if peer.heard})
        self.audit = Recorder(config, name, early.codec.incarnation, parcels)
        early.signal_recorder = self.audit.signalled
        self.journal = Journal(config, name, early.codec.incarnation, host.events, parcels, links.wall_clocks)
        self.report = ReportHandler(config, name, parcels, early.codec)

        self.arbiter = _arbiter_session(config, early.codec, host, early.doubles)
        identity = config.arbiter.identity if config.arbiter is not None else None
        self.renewal = Renewal(identity, config.path) if identity is not None else None

        self.fencer = FenceRunner(config, name)
        trials = FenceTrials(config, name, self.fencer, host.status)
        self.fences = FenceHandler(config, name, host.status, links, trials.now)
        self.devices = DeviceWatch(
            config.fence_devices, name, config.spec.names, config.fence_check_interval, trials.now, host.device_told
        )
        host.fence_devices = self.devices.status
        self.rebooter = Rebooter(config, self.fencer, host.device_told)
        self.lockout = LockoutWatch(
            self.fencer.letting_in, self.fencer, lambda: node.own_groups.hands_off, host.shut_out
        )
        self.unfencing = Unfencing(
            self.fencer.letting_in,
            [group.name for group in config.groups],
            self.fencer,
            lambda group, reason: host.group_unready(group, "unfencing", reason, True),
            host.device_told,
            self.lockout.start,
        )

        self.checks = _health_checks(config, host, early.health)
        self.routes = KeptRoutes([route for route in config.routes if route.node == name], tell)

        self._links_handler = LinksHandler(host.overview, links, host.lateness, early.pinger, self.checks)
        self.keys = KeysHandler(host.overview, early.codec, config.key_file, with_arbiter=identity is None)
        self.alerts = Alerts(config, name, lambda: node.election.following, warn)
        host.alert_faults = self.alerts.faults
        self.readiness = Readiness(config, node, self.devices.status, links, writer, early.codec, tell)
        host.with_readiness = self.readiness.added
        self.changeover = ChangeoverHandler(
            config.state_dir,
            host.status,
            links,
            lambda group: early.groups[group].look(),
            lambda: self.checks is None or self.checks.steady,
            node.me.only_watches,
        )
        self.drills = drills_of(early, parcels, self.readiness, self.devices, self.audit)
        handlers = Handlers(
            self._links_handler, self.keys, self.push, self.history, self.alerts.test, self.drbd, self.fences,
            self.inquiries, self.changeover, DescriptionHandler(config), self.audit, self.report,
            self.journal, self.drills,
        )  # fmt: skip
        self.admin = AdminServer(config.admin_socket, host, handlers, self.audit.change)
        self.port = _admin_port(config, host, warn)
        listeners = (self.readiness, self.push, self.history, self.drbd, self.fences, self.changeover, self.inquiries)
        early.packet_handlers = [listener.takes for listener in (*listeners, parcels)]

    def complete_host(self) -> None:
        """Give the host what it began without."""
        fencer = self.rebooter if self._early.config.fence_reboots else self.fencer
        self._early.host.complete(self.arbiter, fencer, self.history.note, self.push.bring)

    def realtime(self) -> None:
        """Have the scheduler prefer this process, as the configuration wants it."""
        config = self._early.config
        found = self._links_handler.realtime = enter(config.realtime_priority, lock=config.realtime)
        asked_in_vain = config.realtime and not found.complete
        log.log(logging.WARNING if asked_in_vain else logging.INFO, "realtime: %s", found.detail)


def _admin_port(config: Config, host: Host, warn: Callable[[str], None]) -> PortKeeper | None:
    if config.admin is None or host.node.name not in config.admin.listen:
        return None
    from hamgr.admin.port.keeper import PortKeeper
    from hamgr.admin.port.settings import Settings

    port = PortKeeper(Settings(config.admin, host.node.name, config.spec.names, config.admin_socket), warn)
    host.port_warnings = port.warnings
    return port


def _health_checks(config: Config, host: Host, health: Health) -> HealthChecks | None:
    """Loaded with what it needs to run programs only where there is one to run."""
    if not config.health_checks:
        return None
    from hamgr.health.checks import HealthChecks

    return HealthChecks(config.health_checks, health.checked, host.group_health_changed)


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
