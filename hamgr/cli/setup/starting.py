"""Starts hamgrd on a new node, and stops it again if it does not hear the other nodes."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from hamgr.cli.setup import services
from hamgr.cli.setup.checks import check_machine
from hamgr.cli.setup.dialogue import Dialogue, say
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.invitation import POLL
from hamgr.cli.setup.progress import Progress
from hamgr.client import Client, ClientError
from hamgr.client.words import is_well, render
from hamgr.config.model import DEFAULT_ADMIN_SOCKET, DEFAULT_STATE_DIR, Config
from hamgr.core.durable import Durable
from hamgr.core.status import Status
from hamgr.health import node_check
from hamgr.machine.words import PRESENT
from hamgr.state.store import DATABASE, StateStore, initialise

HEARING = 60.0
"""Seconds in which a started node must hear the others."""
SETTLING = 20.0
"""Seconds, besides two deadtimes, after which the status is shown even if something is wrong."""


def status_at(socket: Path) -> Status | None:
    with suppress(ClientError), Client(socket=socket) as client:
        return client.status()
    return None


def refuse_a_member(config: Config | None, progress: Progress) -> None:
    """Raises Failed if this machine is a node already."""
    state = config.state_dir if config else DEFAULT_STATE_DIR
    runs = status_at(config.admin_socket if config else DEFAULT_ADMIN_SOCKET) is not None
    if runs or ((state / DATABASE).exists() and not progress.started):
        raise Failed(
            f"this machine belongs to a cluster already ({'hamgrd runs' if runs else f'{state} has its votes'}), and"
            " setup overwrites none. To invite a machine, run `hamgr setup --add NODE` or `hamgr setup --replace NODE`"
        )


class NewMember:
    """This machine, checked and ready to start. has_run: it voted during an earlier attempt. Raises Failed."""

    def __init__(self, config: Config, node: str, dialogue: Dialogue, progress: Progress) -> None:
        self._config, self._node, self._progress = config, node, progress
        check_machine(config, node)
        self._units = services.ask_to_disable(dialogue, config, node)
        self._daemon = services.daemon("hamgrd")
        stored = self._stored()
        self.has_run = bool(stored.epoch or stored.state.stamp.epoch)

    def _stored(self) -> Durable:
        if not (self._config.state_dir / DATABASE).exists():
            return Durable()
        with closing(StateStore(self._config.state_dir, self._config.spec.name, self._node)) as store:
            return store.load()

    def start(self, cluster_has_run: bool, peers: Collection[str], patience: float) -> None:
        """Returns when hamgrd hears these peers. patience: seconds. Raises Failed."""
        services.disable(self._units)
        self._progress.started = True
        self._progress.save()
        # In a cluster that has voted, a node must learn the epoch from the others (docs/quorum.md).
        if not cluster_has_run and not self._stored().initialised:
            initialise(self._config.state_dir, self._config.spec.name, self._node)
        say("Starting hamgrd.")
        try:
            self._daemon.start()
            wait_to_hear(self._config, peers, patience, self._check_daemon)
        except BaseException:
            with _uninterrupted():
                self._daemon.stop()
            say("Stopped hamgrd again, so that it fences no node.")
            if self._units:
                say(f"{', '.join(self._units)} stays stopped and disabled.")
            raise
        self._daemon.keep()
        self._progress.finish()
        for warning in node_check.warnings(self._config, self._node):
            say(str(warning))

    def start_with_all(self, cluster_has_run: bool) -> None:
        """Gives up well before initdead, when hamgrd would fence the nodes that it never heard."""
        spec = self._config.spec
        self.start(cluster_has_run, spec.names, min(HEARING, spec.timing.initdead / 2))

    def _check_daemon(self) -> None:
        if self._daemon.has_ended():
            raise Failed(f"hamgrd has ended. See {self._daemon.log}, and run setup again")


@contextmanager
def _uninterrupted() -> Iterator[None]:
    """People press Ctrl-C twice, and a lost ssh session may send two signals. systemctl inherits this setting."""
    before = {one: signal.signal(one, signal.SIG_IGN) for one in (signal.SIGINT, signal.SIGHUP, signal.SIGTERM)}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def wait_to_hear(
    config: Config, peers: Collection[str], patience: float, meanwhile: Callable[[], None] = lambda: None
) -> None:
    """Raises Failed."""
    deadline = time.monotonic() + patience
    while True:
        status = status_at(config.admin_socket)
        heard = [node.name for node in status.nodes if node.state in PRESENT] if status else []
        if not (silent := [name for name in peers if name not in heard]):
            return
        meanwhile()
        if time.monotonic() > deadline:
            links = [link for link in config.links if not link.devices]
            ports = sorted({f"{'TCP' if link.kind == 'grpc' else 'UDP'} port {link.port}" for link in links})
            raise Failed(
                f"no heartbeat came from {', '.join(silent)}. Read the output of setup there, and check that the"
                f" firewalls allow {' and '.join(ports) or 'the links'}. Then run setup again"
            )
        time.sleep(POLL)


def show_status(config: Config) -> None:
    """When the cluster has settled. Raises Failed."""
    deadline = time.monotonic() + SETTLING + 2 * config.spec.timing.deadtime
    while not ((status := status_at(config.admin_socket)) and is_well(status)) and time.monotonic() < deadline:
        time.sleep(POLL)
    if status is None:
        raise Failed("hamgrd has stopped answering. See its log")
    say(f"\n{render(status)}")
    say("Setup is done." if is_well(status) else "Setup is done. `hamgr status` shows what is left to do.")
    if config.fence_devices:
        say("Only a real test proves that a fence device switches the right machine. Before you go live, run:")
        say("  hamgr fence NODE    (for each node in turn; it cuts the power)")
