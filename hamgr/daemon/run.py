"""The parts of hamgrd, in the order in which they start.

After a crash the other nodes count the silence. So the early parts send the first heartbeat before the late parts are
even imported. `early.py` and `late.py` build the parts; `parts.py` has the order in which they close.
"""

from __future__ import annotations

import gc
import logging
from typing import TYPE_CHECKING

from hamgr.admin.socket_file import free
from hamgr.config.model import Config
from hamgr.core.events import Verb
from hamgr.daemon.early import Early
from hamgr.daemon.parts import Part, Parts, Stage
from hamgr.daemon.signals import end_on_signals, reload_on_hangup
from hamgr.machine.loading import load_beside
from hamgr.machine.spare import spare
from hamgr.machine.start_priority import calm
from hamgr.resources.systemd.tidy import tidy

if TYPE_CHECKING:
    from hamgr.daemon.late import Late

log = logging.getLogger("hamgr")

BROKEN = 70
"""Exit code after a fault of this program (EX_SOFTWARE, sysexits(3))."""

RESTART = 75
"""What `run` gives back when the daemon is to start anew, with another configuration (EX_TEMPFAIL, sysexits(3))."""


def early_parts(early: Early) -> list[Part | None]:
    host, guard = early.host, early.guard
    # Until its watchdog is fed a node is unfit, and groups would begin elsewhere. Without one, the guard can wait.
    watchdog = host.node.name in early.config.watchdogs
    return [
        Part(None, early.store.close, Stage.BASE),
        Part(None, early.writer.close, Stage.BASE),
        Part(early.recorder.start, early.recorder.close, Stage.BASE),
        Part(lambda: free(early.config.admin_socket)),
        Part(early.links.open_first, early.links.close, Stage.BASE),
        Part(early.pinger.start, early.pinger.close, Stage.NODE),
        Part(early.windows.start, early.windows.close, Stage.NODE),
        Part(None, early.groups.close, Stage.NODE),
        Part(guard.start if watchdog else None, guard.close, Stage.NODE) if guard else None,
        Part(lambda: end_on_signals(host, early.record_signal)),
        Part(lambda: host.begin(early.world), host.close, Stage.NODE),  # sends the first heartbeat
        Part(guard.begin) if guard and not watchdog else None,
    ]


def late_parts(early: Early, late: Late) -> list[Part | None]:
    return [
        Part(late.audit.start, late.audit.close, Stage.OPERATORS),
        Part(late.journal.start, late.journal.close, Stage.OPERATORS),
        Part(lambda: reload_on_hangup(late.keys.reload, early.record_signal)),
        Part(early.links.open_rest),
        Part(late.complete_host),
        Part(lambda: late.alerts.start(early.host.events), late.alerts.close, Stage.OPERATORS),
        Part(late.arbiter.start, late.arbiter.close, Stage.STANDING) if late.arbiter else None,
        Part(late.admin.start, late.admin.close, Stage.OPERATORS),
        Part(late.port.start, late.port.close, Stage.OPERATORS) if late.port else None,
        Part(early.links.follow_interfaces),  # loads pyroute2, which the routes need too
        Part(late.routes.start, late.routes.close, Stage.CHORES),
        Part(late.checks.start, late.checks.close, Stage.STANDING) if late.checks else None,
        Part(late.renewal.start, late.renewal.close, Stage.STANDING) if late.renewal else None,
        Part(late.history.start, late.history.close, Stage.CHORES),
        Part(None, late.report.close, Stage.CHORES),
        Part(None, late.inquiries.close, Stage.CHORES),
        Part(None, late.changeover.close, Stage.CHORES),
        Part(None, late.drbd.close, Stage.CHORES),
        Part(None, late.push.close, Stage.CHORES),
        Part(late.fencer.start, late.fencer.close, Stage.FENCING),
        Part(None, late.fences.close, Stage.FENCING),
        Part(None, late.rebooter.close, Stage.FENCING),
        Part(None, late.lockout.close, Stage.FENCING),  # the unfencing starts it
        Part(late.unfencing.start, late.unfencing.close, Stage.FENCING),
        Part(late.devices.start, late.devices.close, Stage.FENCING),
        Part(late.readiness.start, late.readiness.close, Stage.CHORES),
        Part(late.drills.start, late.drills.close, Stage.CHORES),
        Part(lambda: late.unfencing.after_first_try(early.groups.may_start.set)),
        Part(early.groups.prepare),
        Part(tidy),
        Part(_freeze_objects),
        Part(calm),
        Part(spare.hold),
        Part(late.realtime) if early.config.preferred else None,
    ]


async def run(config: Config, node: str) -> int:
    """Run the node until it left cleanly or was told twice to end; returns the exit code.

    Raises StoreError, KeyFileError or LinkError before anything was started, and any error of a late part after the
    node has left.
    """
    early = Early(config, node)
    host, parts = early.host, Parts()
    try:
        await parts.start(early_parts(early))
        try:
            await load_beside("hamgr.daemon.late")  # heartbeats go on meanwhile
            from hamgr.daemon.late import Late

            await parts.start(late_parts(early, Late(early)))
        except Exception:
            # The others have heard us: without a farewell they would fence this machine.
            await host.ask(Verb.LEAVE, "", "", "hamgrd")
            await host.ended.wait()
            raise
        log.info("hamgrd: %s of cluster %s is up", node, config.spec.name)
        await host.ended.wait()
        if host.broken:
            return BROKEN
        return RESTART if host.restarts else 0
    finally:
        await parts.close()


def _freeze_objects() -> None:
    """All that lives as long as the daemon is made by now: the collector need not walk it again."""
    gc.unfreeze()  # `main` froze the first imports with their garbage
    gc.collect()
    gc.freeze()
