"""`ha_propagate`: bring this node's configuration to the other nodes."""

from __future__ import annotations

import argparse
import shutil
import subprocess
from pathlib import Path

from hamgr.cli.invocation import DONE, load
from hamgr.cli.linuxha_scripts.script import Refused, Script, configuration, global_options
from hamgr.cli.main import on_this_node as hamgr

CONNECT_TIMEOUT = 10
"""Seconds: a node that is off must not hold up the others for minutes."""


def ha_propagate() -> int:
    script = Script(
        "ha_propagate",
        "Check this node's configuration and copy it to the other nodes. Heartbeat's files are copied with scp, as "
        "root. A hamgr.toml is pushed, as `hamgr config push` does.",
    )
    script.add_configuration()
    script.add_argument("--node", default="", help="this node's name (default: the host name)")
    return script.run(_propagate)


def _propagate(args: argparse.Namespace) -> int:
    path = configuration(args.config).absolute()
    if not path.is_dir():
        return hamgr([*global_options(path), "config", "push"])
    loaded = load(path, args.node)
    _check_fits_all(path, args.node)
    if shutil.which("scp") is None:
        raise Refused("scp is not installed: apt-get install openssh-client")
    if failed := [node for node in loaded.config.spec.names if node != loaded.node and not _copy(path, node)]:
        raise Refused(f"the copy to {' and '.join(failed)} failed. Fix that, and run ha_propagate again.")
    print("All nodes have the files. hamgrd reads them at its next start; `hamgr key reload` reads authkeys now.")
    return DONE


def _check_fits_all(directory: Path, node: str) -> None:
    """An ha.cf that names only the peer would make the peer send its heartbeats to itself."""
    from hamgr.config.linuxha.build import draft_of
    from hamgr.config.linuxha.this_machine import this_machine

    if lines := draft_of(directory, this_machine(node)).implied:
        raise Refused(
            f"{directory}/ha.cf does not name this node's address, so the other nodes could not reach it with this "
            f"file. Add {' and '.join(f'`{line}`' for line in lines)} first."
        )


def _copy(directory: Path, node: str) -> bool:
    from hamgr.config.linuxha.build import AUTHKEYS, HA_CF, HARESOURCES, MORE

    files = [directory / name for name in (HA_CF, HARESOURCES, AUTHKEYS, MORE) if (directory / name).exists()]
    print(f"Copying {', '.join(file.name for file in files)} to {node}.", flush=True)
    # -p keeps the mode 0600 of authkeys.
    command = ["scp", "-p", "-o", f"ConnectTimeout={CONNECT_TIMEOUT}", *map(str, files), f"root@{node}:{directory}/"]
    return subprocess.run(command, check=False).returncode == 0
