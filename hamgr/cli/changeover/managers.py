"""Ends keepalived or Heartbeat on this machine, and leaves its addresses and services as they are."""

from __future__ import annotations

import abc
import contextlib
import os
import re
import signal
import time
from pathlib import Path

from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.services import run, shown
from hamgr.cli.units import UNITS
from hamgr.machine import processes
from hamgr.machine.files import replace_file

WAS_ENABLED = "# The unit was enabled before.\n"
KEEPALIVED_FILES = Path("/etc/keepalived")
CHECKER_PID = Path("/run/checkers.pid")
"""keepalived has this process only if its file has a virtual_server."""
RESOURCE_MANAGER = Path("/usr/share/heartbeat/ResourceManager")
"""Heartbeat starts and stops all resources through this script."""


class Manager(abc.ABC):
    """Every method may be repeated after an interruption. They raise Failed and OSError."""

    name: str

    def __init__(self) -> None:
        self.unit = f"{self.name.lower()}.service"
        self.drop_in = UNITS / f"{self.unit}.d" / "zz-changeover.conf"

    def runs(self) -> bool:
        return shown(self.unit, "ActiveState") not in ("inactive", "failed")

    def is_in_use(self) -> bool:
        return self.drop_in.exists() or self.runs() or self._is_enabled()

    def check(self) -> None:
        """Raises Failed if `end` would not work."""
        if not self.runs() and (stray := self._processes()):
            raise Failed(f"{stray[0]} runs outside of {self.unit}. hamgr can only take over from that unit")

    @abc.abstractmethod
    def end(self) -> str:
        """Also after the next boot. Returns a sentence about it."""

    def resume(self) -> None:
        if self.drop_in.exists():
            if WAS_ENABLED in self.drop_in.read_text():
                run("systemctl", "enable", self.unit)
            self.drop_in.unlink()
            run("systemctl", "daemon-reload")
        run("systemctl", "start", self.unit)

    def _is_enabled(self) -> bool:
        return shown(self.unit, "UnitFileState") == "enabled"

    def _processes(self) -> list[processes.Process]:
        """Without those of containers."""
        return [one for one in processes.all_alive() if one.name == self.name.lower() and _shares_network(one)]

    def _override(self, settings: str) -> None:
        enabled = WAS_ENABLED in self.drop_in.read_text() if self.drop_in.exists() else self._is_enabled()
        head = "# Written by `hamgr changeover`: hamgr manages the addresses and services now.\n"
        self.drop_in.parent.mkdir(exist_ok=True)
        # Services that the manager's scripts started are in its control group.
        text = f"{head}{WAS_ENABLED * enabled}[Service]\nKillMode=process\n{settings}"
        replace_file(self.drop_in, text.encode(), 0o644)
        run("systemctl", "daemon-reload")

    def _disable(self, settings: str = "") -> None:
        """The assertion also stops a start by an upgrade of the package, or by a tool like Ansible."""
        self._override(f"{settings}Restart=no\n[Unit]\nAssertPathExists=!{self.drop_in}\n")
        run("systemctl", "disable", self.unit)


class Keepalived(Manager):
    name = "keepalived"
    _NO_STOP = "ExecStop=\nExecStopPost=\n"
    _ONLY_LVS = " --check\n"

    def check(self) -> None:
        super().check()
        if self._balances():
            self._command()

    def end(self) -> str:
        if not self._balances():
            self._disable(self._NO_STOP)
            self._kill()
            return "keepalived has ended, and is disabled."
        if not self._only_balances():
            self._override(f"{self._NO_STOP}ExecStart=\nExecStart={self._command()}{self._ONLY_LVS}")
        self._kill()
        run("systemctl", "start", self.unit)
        return "keepalived now runs only its virtual servers (--check), without VRRP."

    def resume(self) -> None:
        if self._only_balances():
            self._kill()
        super().resume()

    def _only_balances(self) -> bool:
        return self.drop_in.exists() and self._ONLY_LVS in self.drop_in.read_text()

    def _balances(self) -> bool:
        with contextlib.suppress(FileNotFoundError, ValueError):
            if int(CHECKER_PID.read_text()) in [one.pid for one in self._processes()]:
                return True
        files = () if self.runs() or self.drop_in.exists() else KEEPALIVED_FILES.rglob("*.conf")
        return self._only_balances() or any(re.search(rb"(?m)^\s*virtual_server\s", one.read_bytes()) for one in files)

    def _command(self) -> str:
        found = re.search(r"argv\[\]=(\S*keepalived(?: .*?)?) ; ", shown(self.unit, "ExecStart"))
        if found is None:
            raise Failed(f"{self.unit} does not start keepalived directly, so hamgr can't add the option --check")
        return found[1].replace("%", "%%")

    def _kill(self) -> None:
        """On SIGTERM keepalived removes its addresses. A child gets that signal when the parent dies, and the parent
        restarts a dead child. So all are frozen first, and the children die before the parent."""
        main = int(shown(self.unit, "MainPID"))
        while family := sorted(filter(self._is_in_unit, self._processes()), key=lambda one: one.pid != main):
            try:
                for one in family:
                    processes.send(one, signal.SIGSTOP)
            finally:
                for one in reversed(family):
                    processes.send(one, signal.SIGKILL)
            time.sleep(0.02)
        run("systemctl", "stop", self.unit)
        if shown(self.unit, "ActiveState") == "failed":
            run("systemctl", "reset-failed", self.unit)

    def _is_in_unit(self, process: processes.Process) -> bool:
        with contextlib.suppress(OSError):
            return f"/{self.unit}\n" in Path(f"/proc/{process.pid}/cgroup").read_text()
        return False


class Heartbeat(Manager):
    name = "Heartbeat"

    def check(self) -> None:
        super().check()
        if not RESOURCE_MANAGER.is_file():
            raise Failed(f"{RESOURCE_MANAGER} is missing, so hamgr can't keep Heartbeat from stopping its resources")

    def end(self) -> str:
        """A killed Heartbeat would be reset by its peer's STONITH or by its own watchdog. So it stops in its normal
        way, while an empty script covers the one that would stop the resources."""
        self._disable()
        if not self._is_covered():
            replace_file(self._cover, b"#!/bin/sh\n", 0o755)
            run("mount", "--bind", str(self._cover), str(RESOURCE_MANAGER))
        self._stop_and_uncover()
        return "Heartbeat has ended, and is disabled."

    def resume(self) -> None:
        if self._is_covered():
            self._stop_and_uncover()
        super().resume()

    @property
    def _cover(self) -> Path:
        return self.drop_in.with_name(RESOURCE_MANAGER.name)

    def _is_covered(self) -> bool:
        return self._cover.exists() and self._cover.samefile(RESOURCE_MANAGER)

    def _stop_and_uncover(self) -> None:
        """After Ctrl-C the stop goes on, so the cover must stay then."""
        main = processes.find(int(shown(self.unit, "MainPID")))
        run("systemctl", "stop", self.unit)
        if main is not None and processes.still_there(main):
            raise Failed(f"{main} still runs. Look at `journalctl -u {self.unit}`, and run the same command again")
        run("umount", "--lazy", str(RESOURCE_MANAGER))
        self._cover.unlink()


def _shares_network(process: processes.Process) -> bool:
    with contextlib.suppress(OSError):
        return os.path.samefile(f"/proc/{process.pid}/ns/net", "/proc/self/ns/net")
    return False


def old_manager() -> Manager:
    """Raises Failed."""
    found = [manager for manager in (Keepalived(), Heartbeat()) if manager.is_in_use()]
    if not found:
        raise Failed("neither keepalived.service nor heartbeat.service runs here, and neither is enabled")
    if len(found) > 1:
        raise Failed("both keepalived and Heartbeat are in use here. hamgr can only take over from one of them")
    return found[0]
