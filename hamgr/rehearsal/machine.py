"""PID 1 of a rehearsal's machine: it starts the daemon, and tells clients which machine they have reached.

`python -m hamgr.rehearsal.machine MACHINE` boots as `hamgr.lab.running` expects it. SIGUSR1 kills the daemon, and
SIGUSR2 starts it again.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import signal
import socket
import subprocess
import sys
from dataclasses import dataclass

from hamgr.lab import responder
from hamgr.lab.machine import spawn
from hamgr.lab.namespaces import run_tool
from hamgr.lab.plan import RESPONDER_PORT
from hamgr.rehearsal import places, sandbox

KILL_DAEMON, START_DAEMON = signal.SIGUSR1, signal.SIGUSR2


@dataclass(frozen=True, slots=True)
class Boot:
    """disks: loop device by name. layered: see `sandbox.enter_machine`. prepare: a shell command that runs in place of
    the daemon, while the disks of `mounts` (directory by name) are mounted."""

    host_name: str
    daemon: list[str]
    disks: dict[str, str]
    layered: list[str]
    prepare: str
    mounts: dict[str, str]


class _Daemon:
    def __init__(self, boot: Boot) -> None:
        self._boot = boot
        self._pid: int | None = None

    def start(self) -> None:
        self.reap()
        if self._pid is None:
            self._pid = spawn(self._boot.daemon, places.log(self._boot.host_name))
            (places.HERE / places.DAEMON_PID).write_text(str(self._pid))

    def kill(self) -> None:
        if self._pid is not None:
            os.kill(self._pid, signal.SIGKILL)

    def reap(self) -> None:
        with contextlib.suppress(ChildProcessError):
            while pid := os.waitpid(-1, os.WNOHANG)[0]:
                if pid == self._pid:
                    self._pid = None
                    (places.HERE / places.DAEMON_PID).unlink()


def _prepare(boot: Boot) -> None:
    for disk, directory in boot.mounts.items():
        os.makedirs(directory, exist_ok=True)
        run_tool(["mount", "-t", "ext4", str(places.DISKS / disk), directory])
    command = ["/bin/sh", "-ec", boot.prepare]
    if code := subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=False).returncode:
        sys.exit(f"--prepare ended with exit code {code}")
    for directory in reversed(boot.mounts.values()):
        run_tool(["umount", directory])


def _serve(name: str, daemon: _Daemon) -> None:
    actions = {signal.SIGCHLD: daemon.reap, KILL_DAEMON: daemon.kill, START_DAEMON: daemon.start}
    signals, bell = socket.socketpair()
    bell.setblocking(False)
    signal.set_wakeup_fd(bell.fileno(), warn_on_full_buffer=False)
    for number in actions:
        signal.signal(number, lambda *_: None)
    listeners = responder.listeners(RESPONDER_PORT)
    daemon.start()
    print("booted", flush=True)
    while True:
        for ready in select.select([signals, *listeners], [], [])[0]:
            if ready is signals:
                actions[signal.Signals(signals.recv(1)[0])]()
            else:
                responder.answer(ready, name, "-")


def main() -> None:
    name = sys.argv[1]
    sys.stdin.readline()
    boot = Boot(**json.loads((places.home(name) / places.BOOT).read_text()))
    socket.sethostname(boot.host_name)
    sandbox.enter_machine(places.home(name), boot.layered)
    for disk, device in boot.disks.items():
        (places.DISKS / disk).symlink_to(device)
    if boot.prepare:
        _prepare(boot)
        print("booted", flush=True)
        signal.pause()
    _serve(name, _Daemon(boot))


if __name__ == "__main__":
    main()
