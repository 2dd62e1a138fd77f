"""Fresh Debian machines with the manual's names and addresses. Each has its own disk, /dev and systemd.

    with Machines(nodes=3) as site:
        site["a"].run("systemctl enable --now nginx")
        assert "nginx" in site["client"].run("curl -s http://a/")
        site["a"].power_off()

a, b, c ...   eth0 10.0.0.1 ... (and fd00::1 ...), eth1 10.0.1.1 ..., eth2 10.0.9.1 ...; the gateway is 10.0.0.254
their BMCs    10.0.9.21 ..., user hamgr, password `BMC_PASSWORD`
arbiter       10.0.9.10; with `arbiters=3` also arbiter2 and arbiter3, 10.0.9.11 and .12
client        10.0.0.50

A machine has the packages of this one, with no service enabled, and no internet. It has hamgr's commands and units,
but no /etc/hamgr and no state. /root/hamgr is a copy of the repository. `ssh b` and `scp` work. The nodes boot at once;
another machine boots when a test first names it.

`Machines` is a `Lab`: `wait`, `status`, `events`, `bmc`, `cut` and `unplug` (lan, ha, mgmt) work as they do there.
"""

from __future__ import annotations

import compileall
import json
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

import booted
import pytest

from hamgr.lab import observe
from hamgr.lab.lab import Lab, Machine
from hamgr.lab.namespaces import LabError, is_rootless, search_path
from hamgr.lab.plan import Options
from manual.image import SOURCE
from manual.terminal import PATIENCE, Terminal

BMC_PASSWORD = "bmc-Secret-4711"
SHARED_ADDRESS = "10.0.0.100"
DISK = "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4"

_LOGIN = (
    *("setpriv", "--bounding-set=-sys_time,-sys_module", "env", "-i", "--default-signal", "--chdir=/root"),
    *("HOME=/root", "USER=root", "LOGNAME=root", "LANG=C.UTF-8", "TERM=dumb", "PAGER=cat"),
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
)
_ANSWER_TIMEOUT = 10.0


def needs(*programs: str) -> None:
    """Skip the test if one of these programs is not installed."""
    if missing := [one for one in programs if not shutil.which(one, path=search_path(sys.executable))]:
        pytest.skip(f"missing {', '.join(missing)}")


class Host(Machine):
    """One machine. Commands run as root, in /root."""

    lab: Machines

    def command(self, command: Sequence[str]) -> list[str]:
        return super().command([*_LOGIN, *command])

    def attempt(
        self, script: str, stdin: str | bytes = "", timeout: float = PATIENCE
    ) -> subprocess.CompletedProcess[str]:
        """Run it with `sh -e`. `stdout` has the errors too."""
        # A file, because a process in the background would keep a pipe open.
        with tempfile.TemporaryFile("a+", errors="replace") as output:
            command, data = self.command(["sh", "-ec", script]), stdin.encode() if isinstance(stdin, str) else stdin
            done = None
            with suppress(subprocess.TimeoutExpired):
                done = subprocess.run(
                    command, input=data, stdout=output, stderr=output, env=self.lab.environment, timeout=timeout
                )
            output.seek(0)
            assert done, f"on {self.name}, this still runs after {timeout:g} s:\n{script}\n{output.read()}"
            return subprocess.CompletedProcess(script, done.returncode, output.read())

    def run(self, script: str, code: int = 0, stdin: str | bytes = "", timeout: float = PATIENCE) -> str:
        """The output and errors of a script that must end with this exit code."""
        done = self.attempt(script, stdin, timeout)
        assert done.returncode == code, (
            f"on {self.name}, exit code {done.returncode}:\n{script}\n--- output\n{done.stdout}{self.last_words()}"
        )
        return done.stdout

    def insist(self, script: str, timeout: float = PATIENCE) -> str:
        """Run it until it succeeds."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            if (done := self.attempt(script)).returncode == 0:
                return done.stdout
            time.sleep(0.2)
        return self.run(script)

    def start_at_terminal(self, script: str) -> Terminal:
        command = self.command(["setsid", "--ctty", "--wait", "sh", "-ec", f"trap : INT\n{script}"])
        self.lab.terminals.append(Terminal(command, self.lab.environment))
        return self.lab.terminals[-1]

    def read(self, path: str) -> str:
        return self.run(f"cat {shlex.quote(path)}")

    def write(self, path: str, content: str | bytes, mode: int = 0o644) -> None:
        """Creates the directory too."""
        file, directory = shlex.quote(path), shlex.quote(str(Path(path).parent))
        self.run(f"mkdir -p {directory}; cat >{file}; chmod {mode:o} {file}", stdin=content)

    def log(self, unit: str = "hamgrd") -> str:
        """The unit's journal, of all boots."""
        return self.run(f"journalctl --sync; journalctl --quiet --output=cat --unit={unit}")

    def last_words(self) -> str:
        with suppress(LabError):
            return f"\n--- journal of {self.name}\n{self.attempt('journalctl --quiet --lines=25').stdout}"
        return f"\n--- {self.name} is off"

    def power_on(self) -> None:
        """Returns when it has booted, also if its BMC switched it on."""
        super().power_on()
        self.insist("systemctl is-active multi-user.target")

    def move_disk(self) -> None:
        """Put its disk into other hardware, and boot that."""
        self.power_off()
        self.lab.request("new-cards", machine=self.name)
        # Real hardware takes so long to change that the neighbours forget the old cards.
        for name, pid in self.lab.machines().items():
            if pid is not None:
                self.lab[name].run("ip neighbour flush all")
        self.power_on()

    def replace(self) -> None:
        """Boot a fresh machine with the same name and addresses."""
        self.lab.request("new-disk", machine=self.name)
        self.move_disk()


class Machines(Lab):
    """options: `nodes`, `powered`, `arbiters`, `fencing`, `watchdog` (at /dev/watchdog) and `shared_disk` ("64M") of
    the lab's `Options`. disk_names: the paths of that one disk, which is blank. hamgr: False leaves out its commands
    and units. Skips the test where such machines cannot boot."""

    _WORLD = "manual.room"

    def __init__(self, disk_names: Sequence[str] = (DISK,), hamgr: bool = True, **options: Any) -> None:
        super().__init__(Options(**options))
        self.environment["PYTHONPATH"] = str(SOURCE / "tests")
        self.terminals: list[Terminal] = []
        self._room = {"disk_names": list(disk_names), "hamgr": hamgr}
        self._unused = set(self.options.machine_names) - set(self.options.node_names)

    def node(self, name: str) -> Host:
        host = Host(self, super().node(name).name)
        if name in self._unused:
            self._unused.remove(name)
            host.power_on()
        return host

    __getitem__ = node

    @property
    def arbiter(self) -> Host:
        return self["arbiter"]

    @property
    def client(self) -> Host:
        return self["client"]

    @property
    def nodes(self) -> list[Host]:
        """The nodes that are on."""
        return [self[name] for name in self.options.node_names if self[name].is_on()]

    def up(self, detached: bool = False) -> None:
        self._skip_if_impossible()
        _compile()
        super().up(detached)
        try:
            for name in self.options.powered_nodes:
                self.request("power-on", machine=name)
            for node in self.nodes:
                node.power_on()
            if self.options.shared_disk:
                self.nodes[0].run("blkdiscard --force --zeroout /dev/loop*")
        except BaseException:
            self.down()
            raise

    def down(self, keep: bool = False) -> None:
        super().down(keep)
        for terminal in self.terminals:
            terminal.close()
        booted.remove_control_group(self.layout.directory.name)

    def status(self, node: str) -> dict[str, Any]:
        return observe.status(self._admin_socket(node), _ANSWER_TIMEOUT)

    def events(self, node: str) -> list[observe.EventRecord]:
        return observe.events(self._admin_socket(node), _ANSWER_TIMEOUT)

    def owners(self, address: str = SHARED_ADDRESS) -> list[str]:
        return super().owners(address)

    def wait_until_runs(self, **owners: str) -> None:
        """`wait_until_runs(web="b")`: b reports that the group web is started there."""

        def runs(group: str, node: str) -> bool:
            found = [(one["name"], one["owner"], one["state"]) for one in self.status(node)["groups"]]
            return (group, node, "started") in found

        self.wait(lambda: all(runs(*one) for one in owners.items()), PATIENCE, f"groups to run: {owners}")

    def wait_for_event(self, reporter: str, kind: str, since: float = 0.0) -> None:
        """since: a `time.monotonic()`; earlier events do not count."""
        self.wait(lambda: any(e.kind == kind and e.time >= since for e in self.events(reporter)), PATIENCE, kind)

    def _admin_socket(self, node: str) -> Path:
        return Path(f"/proc/{self.world_pid}/root/proc/{self.machines()[node]}/root/run/hamgr/admin.sock")

    def _skip_if_impossible(self) -> None:
        if why := booted.why_not():
            pytest.skip(why)
        if is_rootless() or "overlay" not in Path("/proc/filesystems").read_text() or not Path("/lib").is_symlink():
            pytest.skip("fresh machines need CAP_SYS_ADMIN, the overlay file system and a merged /usr")
        if self.options.shared_disk and not Path("/dev/loop-control").exists():
            pytest.skip("no shared disk here: no /dev/loop-control")
        needs("ip", "nft", "ipmi_sim", "ssh-keygen", *(["etcd"] if self.options.arbiters > 1 else []))

    def _write_files(self) -> None:
        layout = self.layout
        for directory in (layout.log("any").parent, *map(layout.disk, self.options.machine_names)):
            directory.mkdir(parents=True)
        layout.options.write_text(self.options.to_json())
        layout.bmc_password.write_text(BMC_PASSWORD)
        (layout.directory / "room.json").write_text(json.dumps(self._room))

    def _last_words(self) -> str:
        used = [name for name in self.options.machine_names if name not in self._unused]
        return super()._last_words() + "".join(self[name].last_words() for name in used)


@cache
def _compile() -> None:
    """Once here, and not again in each lab."""
    for package in ("hamgr", "arbiter", "fence_agents"):
        compileall.compile_dir(SOURCE / package, quiet=2)
