"""Starts hamgr's daemons, and takes the groups' services away from systemd."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

from hamgr.cli.setup.dialogue import Dialogue, say
from hamgr.cli.setup.errors import Failed
from hamgr.config.local import resources_here
from hamgr.config.model import Config
from hamgr.resources.systemd.kind import ENABLED


def run(*command: str) -> str:
    """Its output. Raises Failed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        raise Failed(f"`{' '.join(command)}` failed: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def program(name: str) -> str:
    """A command of this installation of hamgr."""
    beside = os.pathsep.join([str(Path(sys.executable).parent), str(Path(sys.argv[0]).resolve().parent)])
    return shutil.which(name, path=beside) or name


def has_systemd() -> bool:
    return os.path.isdir("/run/systemd/system")  # sd_booted(3)


def shown(unit: str, name: str) -> str:
    return run("systemctl", "show", "--value", f"--property={name}", "--", unit).strip()


def ask_to_disable(dialogue: Dialogue, config: Config, node: str) -> list[str]:
    """The groups' units that run or start at boot, with their sockets and timers. Raises Failed."""
    named = [str(one.options["unit"]) for _, one in resources_here(config, node) if one.kind == "systemd"]
    units = [
        unit
        for unit in dict.fromkeys(one for unit in named for one in (*shown(unit, "TriggeredBy").split(), unit))
        if shown(unit, "UnitFileState") in ENABLED or shown(unit, "ActiveState") not in ("inactive", "failed")
    ]
    if units:
        dialogue.explain("Only hamgr may start the cluster's services, or they would run on two nodes.")
        if not dialogue.agrees(f"Stop and disable {', '.join(units)} here when hamgrd starts?"):
            raise Failed(f"nothing was started. Run setup again when {', '.join(units)} may stop")
    return units


def disable(units: list[str]) -> None:
    if units:
        run("systemctl", "disable", "--now", "--", *units)
        say(f"Stopped and disabled {', '.join(units)}.")


class Unit:
    """A daemon of hamgr under systemd."""

    def __init__(self, name: str) -> None:
        self._name = name
        self.log = f"`journalctl -u {name}`"
        if (state := shown(name, "LoadState")) == "masked":
            raise Failed(f"{name} is masked. Run `systemctl unmask {name}`, and run the same command again")
        if state == "not-found":
            run(program("hamgr"), "install-units")
            say("Installed hamgr's systemd units.")

    def start(self) -> None:
        run("systemctl", "start", self._name)

    def stop(self) -> None:
        run("systemctl", "disable", "--now", self._name)

    def has_ended(self) -> bool:
        return shown(self._name, "ActiveState") in ("inactive", "failed")

    def keep(self) -> None:
        run("systemctl", "enable", self._name)
        say(f"{self._name} runs, and starts at boot.")


class Detached:
    """A daemon of hamgr on a machine without systemd."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._process: subprocess.Popen[bytes] | None = None
        self.log = f"/var/log/{name}.log"

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self._process = subprocess.Popen(
                [program(self._name)], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/", start_new_session=True
            )

    def stop(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait()

    def has_ended(self) -> bool:
        return self._process is None or self._process.poll() is not None

    def keep(self) -> None:
        say(f"{self._name} runs, and logs to {self.log}. There is no systemd here: add it to your boot scripts.")


Daemon = Unit | Detached


def daemon(name: str) -> Daemon:
    return Unit(name) if has_systemd() else Detached(name)
