"""Builds the drills from the other parts of hamgrd."""

from __future__ import annotations

import functools
import time

from hamgr.admin.audit.recorder import Recorder
from hamgr.admin.parcels import Parcels
from hamgr.config.proofs import ARBITER, HANDOVER, LINKS, RESERVE
from hamgr.core.effects import Kind
from hamgr.daemon.early import Early
from hamgr.drill.arbiter import ArbiterProof
from hamgr.drill.calendar import Calendar, Proof
from hamgr.drill.calm import Calm
from hamgr.drill.drills import Drills
from hamgr.drill.everywhere import Everywhere
from hamgr.drill.exchange import Exchange
from hamgr.drill.fences import FenceProof
from hamgr.drill.handovers import Handovers, Means
from hamgr.drill.ledger import SharedLedger
from hamgr.drill.links import LinkProof
from hamgr.drill.reserve import ReserveProof
from hamgr.drill.shelf import Shelf
from hamgr.drill.surveyor import Surveyor
from hamgr.drill.trip import Trip, newest_audited
from hamgr.fencing.device_monitor import DeviceWatch
from hamgr.health.readiness import Readiness


def drills_of(early: Early, parcels: Parcels, readiness: Readiness, devices: DeviceWatch, audit: Recorder) -> Drills:
    """Starts nothing."""
    config, host, codec, node = early.config, early.host, early.codec, early.host.node

    def coordinator() -> str:
        return node.election.following

    def tell(proof: str, subject: str, kind: Kind, text: str) -> None:
        host.group_told(subject if proof in (RESERVE, HANDOVER) else "", kind, text)

    exchange = Exchange(node.name, parcels)
    everywhere = Everywhere(config.spec.names, node.name, coordinator, exchange)
    ledger = SharedLedger(Shelf(config.state_dir, "handovers"), exchange)
    calm = Calm(node, host.overview, ledger, exchange)
    surveyor = Surveyor(config, node.name, lambda: codec.keys.values(), exchange)
    proofs: dict[str, Proof] = {
        RESERVE: ReserveProof(config, node, readiness, surveyor, lambda: codec.keys[codec.active]),
        LINKS: LinkProof(config, node.membership),
        ARBITER: ArbiterProof(config, host.overview),
    }
    results = Shelf(config.state_dir, "results")
    calendar = Calendar(config.drill, node.name, proofs, calm.hindrance, results, tell, config.digest)
    means = Means(
        calm=calm,
        everywhere=everywhere,
        ledger=ledger,
        trip=functools.partial(Trip, config, node, host, audit),
        audited=functools.partial(newest_audited, audit),
        clocks=lambda: next(early.links.wall_clocks.warnings(time.monotonic()), ""),
        peers=parcels.heard,
        tell=tell,
    )
    fences, handovers = FenceProof(node.name, devices), Handovers(config, node, means)
    return Drills(config, coordinator, exchange, everywhere, fences, calendar, handovers)
