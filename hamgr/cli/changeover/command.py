"""The steps of `hamgr changeover`. Each one may be run again after an interruption.

The old manager of the active node runs until the last step. A restarted keepalived would first remove its addresses,
so only this order has a way back that clients don't notice.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from hamgr.cli import units
from hamgr.cli.changeover import checks, rules
from hamgr.cli.changeover.cluster import Cluster, refuse
from hamgr.cli.changeover.managers import old_manager
from hamgr.cli.invocation import DONE, FAILED, config_path, load
from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.services import Unit, has_systemd, run, shown
from hamgr.config.model import DEFAULT_CONFIG
from hamgr.core.cluster_state import ClusterState
from hamgr.core.effects import InitialisedRecord
from hamgr.resources.systemd import drop_ins
from hamgr.state.changeover import Step, read_step, write_step
from hamgr.state.store import DATABASE, StateStore, StoreError

_STANDS = {
    Step.NONE: "no change-over is in progress",
    Step.PREPARED: "prepared",
    Step.RETIRED: "retired",
    Step.FINISHING: "the last step has begun",
    Step.TAKEN: "the last step has begun",
    Step.BACK: "back with the old manager",
}


def changeover(args: argparse.Namespace) -> int:
    try:
        if os.geteuid() != 0 or not has_systemd():
            raise Failed("this command needs root, on a machine with systemd")
        getattr(Steps(args), args.verb)()
    except (Failed, StoreError, units.UnitError, OSError) as error:
        print(f"hamgr changeover {args.verb}: {error}", file=sys.stderr)
        return FAILED
    return DONE


class Steps:
    """One public method for each verb."""

    def __init__(self, args: argparse.Namespace) -> None:
        self._args = args
        self._loaded = load(config_path(args), args.node)
        self._config, self._me = self._loaded.config, self._loaded.node
        self._groups = [group.name for group in self._config.spec.groups if group.enabled]
        self._cluster = Cluster(self._config)

    def status(self) -> None:
        if self._step in (Step.NONE, Step.BACK):
            say(f"{self._me}: {_STANDS[self._step]}")
            return
        nodes = self._cluster.survey()
        for node in nodes:
            runs = f"{_STANDS[Step(node.step)]}, runs {', '.join(node.running) or 'no group'}"
            say(f"{node.node}: {node.problem or runs}")
        for line in rules.what_next(nodes, self._groups):
            say(line)

    def prepare(self) -> None:
        self._require(Step.NONE, Step.BACK, Step.PREPARED)
        manager = old_manager()
        if self._step is Step.NONE and manager.drop_in.exists():
            refuse([f"hamgr has already taken over from {manager.name} here"])
        if self._step is Step.NONE and (self._config.state_dir / DATABASE).exists():
            with self._unused_store():
                pass  # refuses before the units are replaced
        manager.check()
        refuse(checks.shared_links(self._config, self._me))
        checks.check_machine(self._loaded)
        if self._args.config or self._args.node:
            units.install(self._args.config, self._args.node)
        daemon = Unit("hamgrd")
        self._require_same_files()
        if self._step is Step.NONE:
            with self._unused_store() as store:
                store.write(InitialisedRecord(0))
        self._reach(Step.PREPARED)
        self._cluster.restart_daemon()
        daemon.keep()
        say(f"{manager.name} is still in charge. hamgrd starts, stops and fences nothing.")
        say("When all nodes are prepared, run `hamgr changeover retire` on each standby node.")

    def retire(self) -> None:
        self._require(Step.PREPARED, Step.RETIRED)
        manager = old_manager()
        manager.check()
        self._cluster.wait_for_members()
        self._cluster.set_maintenance(True)
        refuse(rules.against_retiring(self._cluster.survey(), self._me, self._groups))
        say(manager.end())
        self._reach(Step.RETIRED)
        self._leave_watching()
        say(f"{self._me} can't take over until the change-over is finished.")
        self.status()

    def finish(self) -> None:
        if self._step is Step.RETIRED:
            refuse([f"{self._me} is a standby node. The last step runs on the active node"])
        self._require(Step.PREPARED, Step.FINISHING, Step.TAKEN)
        manager = old_manager()
        manager.check()
        self._cluster.wait_for_members()
        self._cluster.set_maintenance(True)
        nodes = self._cluster.survey()
        if self._step is Step.FINISHING and rules.others_can_go_back(nodes, self._me):
            self._reach(Step.PREPARED)
        if self._step is Step.PREPARED:
            refuse(rules.against_finishing(nodes, self._me, self._groups))
            self._reach(Step.FINISHING)
        try:
            if self._step is Step.FINISHING:
                refuse(rules.against_ending(self._cluster.survey(commit=True), self._me))
                say(manager.end())
                self._reach(Step.TAKEN)
            self._leave_watching()
            self._cluster.set_maintenance(False)
        except BaseException:
            say("The last step is not complete. Run `hamgr changeover finish` again.")
            raise
        self._reach(Step.NONE)
        say("hamgr is in charge now. Look at `hamgr status`.")

    def back(self) -> None:
        before = (Step.PREPARED, Step.RETIRED, Step.BACK)
        self._require(*before)
        manager = old_manager()
        run("systemctl", "stop", "hamgrd")
        if self._step not in before:  # the active node began the last step just now
            run("systemctl", "start", "hamgrd")
            self._require(*before)
        self._reach(Step.BACK)
        for file in list(drop_ins.strays(drop_ins.DIRECTORY, ())):
            file.unlink()
        run("systemctl", "disable", "hamgrd")
        manager.resume()
        say(f"{manager.name} runs on {self._me}, and hamgrd is stopped and disabled. Do the same on each other node.")

    def _leave_watching(self) -> None:
        """The new hamgrd has a guard, and opens the watchdog that the old manager has closed."""
        say("Restarting hamgrd in maintenance ...")
        self._cluster.restart_daemon()
        self._cluster.wait_for_members()
        self._cluster.wait_until_fit()

    @contextlib.contextmanager
    def _unused_store(self) -> Iterator[StateStore]:
        """A member of a hamgr cluster must not begin to watch: it would hold that cluster in maintenance.

        The store is locked while a hamgrd runs."""
        directory = self._config.state_dir
        with contextlib.closing(StateStore(directory, self._config.spec.name, self._me)) as store:
            stored = store.load()
            if stored.epoch or stored.state != ClusterState():
                refuse([f"{self._me} is already in a hamgr cluster. If that is gone for good, delete {directory}"])
            yield store

    def _require_same_files(self) -> None:
        """With another state directory, hamgrd would not know that it must only watch."""
        named = re.search(r"--(?:config|ha-dir)[ =](.+?)(?: --| ; )", shown("hamgrd", "ExecStart"))
        if (used := Path(named[1]) if named else DEFAULT_CONFIG).resolve() != self._config.path.resolve():
            refuse([f"hamgrd.service uses {used}. Run `hamgr --config {self._config.path} install-units` first"])

    @property
    def _step(self) -> Step:
        return read_step(self._config.state_dir)

    def _reach(self, step: Step) -> None:
        write_step(self._config.state_dir, step)

    def _require(self, *allowed: Step) -> None:
        if (step := self._step) in allowed:
            return
        if step in (Step.FINISHING, Step.TAKEN):
            refuse(["the last step has begun. Run `hamgr changeover finish` again"])
        if step is Step.RETIRED:
            refuse([f"{self._me} is already retired. `hamgr changeover status` shows the next step"])
        refuse([f"no change-over is in progress on {self._me}. It is finished, or you did not run `prepare` here"])
