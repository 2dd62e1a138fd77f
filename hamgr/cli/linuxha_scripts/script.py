"""The frame of a script of /usr/share/heartbeat: its parser, its exit codes, and the configuration that it works on."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import IO, Any, NoReturn

from hamgr.cli.invocation import FAILED, explained
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command


class Refused(Exception):
    """The script does nothing. The text says why."""


class Script(arguments.Parser):
    """As in Heartbeat, wrong usage and --help print to standard error and exit with 1."""

    def __init__(self, prog: str, description: str) -> None:
        super().__init__(prog=prog, description=description)

    def print_help(self, file: IO[str] | Any = None) -> None:
        super().print_help(file or sys.stderr)

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        super().exit(FAILED, message)

    def add_configuration(self) -> None:
        text = "a hamgr.toml or a Heartbeat directory (default: $HAMGR_CONFIG, /etc/hamgr/hamgr.toml, /etc/ha.d)"
        self.add_argument("--config", "--ha-dir", type=Path, metavar="PATH", help=text)

    def run(self, work: Callable[[argparse.Namespace], int]) -> int:
        """Do the work with the words of this process. Every failure has exit code 1."""
        return run_command(self.prog, lambda: self._run(work), usage=FAILED)

    def _run(self, work: Callable[[argparse.Namespace], int]) -> int:
        args = self.parse_args()
        try:
            if wrong := arguments.fault(sys.argv[1:]) or arguments.fault_of_names(args):
                raise Refused(wrong)
            return min(work(args), FAILED)
        except Refused as error:
            print(f"{self.prog}: {error}", file=sys.stderr)
        except Exception as error:
            explained(self.prog, error)
        return FAILED


def configuration(given: Path | None = None) -> Path:
    """The given one, else HAMGR_CONFIG, else hamgr.toml if it exists, else Heartbeat's directory."""
    from hamgr.config.model import DEFAULT_CONFIG, DEFAULT_HA_DIR

    if named := given or os.environ.get("HAMGR_CONFIG"):
        return Path(named)
    return DEFAULT_HA_DIR if not DEFAULT_CONFIG.exists() and (DEFAULT_HA_DIR / "ha.cf").exists() else DEFAULT_CONFIG


def global_options(config: Path) -> list[str]:
    """For `hamgr`. There, the socket of --config would win over HAMGR_SOCKET."""
    socket = os.environ.get("HAMGR_SOCKET")
    return [f"--config={config}", *([f"--socket={socket}"] if socket else [])]
