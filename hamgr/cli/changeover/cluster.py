"""What the steps of the change-over ask of the running hamgrd."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from hamgr.cli.changeover import rules
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.services import Unit, run
from hamgr.client import Client, ClientError
from hamgr.config.model import Config
from hamgr.v1 import admin_pb2 as pb

PATIENCE = 60.0
"""Seconds for a start of hamgrd. An election may take some deadtimes more."""


def refuse(reasons: Iterable[str]) -> None:
    if found := list(reasons):
        raise Failed("\n  ".join(["refused:", *found]))


class Cluster:
    """The methods raise Failed and ClientError."""

    def __init__(self, config: Config) -> None:
        self._config = config

    def status(self) -> pb.ClusterStatus:
        with Client(socket=self._config.admin_socket) as client:
            status: pb.ClusterStatus = client.read("GetStatus", pb.StatusRequest())
        return status

    def survey(self, commit: bool = False) -> rules.Nodes:
        with Client(socket=self._config.admin_socket) as client:
            return list(client.change("Changeover", pb.ChangeoverRequest(commit=commit)).nodes)

    def restart_daemon(self) -> None:
        """In a maintenance, this leaves all groups as they are."""
        run("systemctl", "restart", "hamgrd")
        self._wait(lambda: () if self.status().maintenance else ["hamgrd is not in maintenance"])

    def wait_for_members(self) -> None:
        """A node that was never heard gets only a moment: most likely it is not prepared yet."""
        unseen_until = time.monotonic() + 2 + 3 * self._config.spec.timing.keepalive

        def reasons() -> Iterable[str]:
            status = self.status()
            found = rules.against_cluster(status, self._config.digest)
            if time.monotonic() > unseen_until and any(node.state in ("unseen", "dead") for node in status.nodes):
                refuse(found)
            return found

        self._wait(reasons)

    def wait_until_fit(self) -> None:
        """A new hamgrd counts all health checks as good at first, and a node without its watchdog gets no groups."""

        def reasons() -> Iterable[str]:
            guard = self.status().guard
            if guard.watchdog and not guard.pid:
                yield f"hamgrd can't use the watchdog: {guard.reason}"
            for node in self.survey():
                if not node.health_known:
                    yield f"{node.node}: {node.problem or 'its health checks have no steady result yet'}"

        self._wait(reasons)

    def set_maintenance(self, on: bool) -> None:
        """Every node has stored it when this returns."""

        def reasons() -> Iterable[str]:
            with Client(socket=self._config.admin_socket) as client:
                answer = client.change("Maintenance", pb.MaintenanceRequest(on=on))
            return () if answer.done else [answer.text]

        self._wait(reasons)

    def _wait(self, reasons: Callable[[], Iterable[str]]) -> None:
        until = time.monotonic() + PATIENCE + 3 * self._config.spec.timing.deadtime
        while True:
            try:
                found = list(reasons())
            except ClientError as error:
                if (daemon := Unit("hamgrd")).has_ended():
                    raise Failed(f"hamgrd does not run. Look at {daemon.log}, and start it") from error
                found = [str(error)]
            if not found or time.monotonic() > until:
                return refuse(found)
            time.sleep(0.25)
