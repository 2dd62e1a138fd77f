"""Where things lie in the sandbox. None of these paths exists on the machine that it runs on."""

from __future__ import annotations

from pathlib import Path

TOP = Path("/rehearsal")
CONFIG = TOP / "hamgr.toml"
ARBITER_CONFIG = TOP / "arbiter.toml"
KEY = TOP / "cluster.key"
BMC_PASSWORD = TOP / "bmc.password"
AUTHORITY = TOP / "tls"
STAND_IN = TOP / "stand-in"
DIARY = TOP / "diary"
"""The pipe into which all stand-ins write what they do. So their lines have one order."""
STRUCK = TOP / "struck"
"""It is there from a fault to its repair. Only then the stand-ins take their time, since only then it is measured."""
SILENCE = TOP / "silence"
"""A pipe into which nobody writes."""
LOGS = TOP / "log"

HERE = TOP / "here"
"""Each machine's own directory, as it sees it. The names that follow are in it."""
STATE, SOCKET, WATCHDOG, RESET = "state", "admin.sock", "watchdog", "reset"
BOOT, DAEMON_PID = "boot.json", "daemon.pid"
MEMORY = "memory"
"""What the stand-ins know until the power goes."""
BROKEN = "broken"
"""A file for each stand-in that can't start."""

DISKS = Path("/dev/shared")
"""Each node's own ways to the shared disks."""

ARBITER = "arb"
"""The arbiter's machine. Nodes have the machines n0, n1 and so on: their own names are too long for an interface."""


def home(machine: str) -> Path:
    """The machine's `HERE`, as the world sees it."""
    return TOP / "machines" / machine


def log(name: str) -> Path:
    return LOGS / f"{name}.log"


def wire(link: str) -> Path:
    """Has the two ends of a serial link, `a` and `b`."""
    return TOP / "wires" / link
