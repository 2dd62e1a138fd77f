"""The command line of hamgrd: from its options and its configuration to its exit code."""

from __future__ import annotations

import asyncio
import logging
import os
import sys
import time
from pathlib import Path

from hamgr import __version__
from hamgr.admin.socket_file import AdminError
from hamgr.config.change.switch_config import kept_config, put_in_place
from hamgr.config.local import hindrances, local_warnings, other_manager
from hamgr.config.model import DEFAULT_CONFIG
from hamgr.config.problems import ConfigError, NotYet
from hamgr.config.source import Loaded, load, this_node
from hamgr.daemon.run import RESTART, run
from hamgr.links.keys import KeyFileError
from hamgr.links.link import LinkError
from hamgr.machine import arguments
from hamgr.machine.logs import log_to
from hamgr.machine.start_priority import calm
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.state.changeover import read_step
from hamgr.state.store import DATABASE, StoreError

log = logging.getLogger("hamgr")

USAGE = 2
"""Exit code of everything that must be mended in a file or on the command line before hamgrd can start."""

LOOK_AGAIN = 1.0
"""Seconds between two looks at a network that is not up yet, before anything runs."""


def hamgrd(argv: list[str] | None = None) -> int:
    parser = arguments.Parser(prog="hamgrd", description="Run this node of a hamgr cluster.")
    parser.add_argument(
        "--config",
        type=Path,
        default=DEFAULT_CONFIG,
        metavar="FILE",
        help=f"configuration file (default: {DEFAULT_CONFIG})",
    )
    parser.add_argument("--ha-dir", type=Path, dest="config", metavar="DIR", help="use Heartbeat's files instead")
    parser.add_argument("--node", default="", help="this node's name (default: the host name)")
    parser.add_argument("--debug", action="store_true", help="log debug messages too")
    parser.add_argument("--version", action="version", version=f"hamgrd {__version__}")
    options = parser.parse_args(argv)
    lines = log_to(sys.stderr, logging.DEBUG if options.debug else logging.INFO)
    try:
        node = _switched_from_kept(options.config, options.node)
        if not node:
            loaded = _load(options.config, options.node)
            node = _switched(loaded)
        if node:
            loaded = _load(options.config, node)
            log.info("%s is the pushed configuration (%s) now", options.config, loaded.config.digest)
            if node not in loaded.config.spec.names:
                log.info("%s was removed from cluster %s: hamgrd exits", node, loaded.config.spec.name)
                return 0
        config, node = loaded.config, loaded.node
        lines.write_also(config.log_file, config.syslog)
        problems = hindrances(config, node, RESOURCE_KINDS)
        if (other := other_manager(config)) and not read_step(config.state_dir).only_watches:
            problems = [*other, *problems]
        if problems:
            raise ConfigError(tuple(map(loaded.located, problems)))
        for warning in (*loaded.warnings, *local_warnings(config, node)):
            log.warning("%s", warning)
        code = asyncio.run(run(config, node))
    except (ConfigError, KeyFileError, StoreError, LinkError, AdminError) as error:
        lines.close()  # so that the error stands at the end, whole
        print(f"hamgrd: {error}", file=sys.stderr)
        return USAGE
    finally:
        lines.close()
    if code == RESTART:
        # The same process: whoever watches it sees no end. How it is scheduled would stay, from the first moment on.
        calm()
        os.execv(sys.executable, sys.orig_argv)
    return code


def _load(path: Path, node: str) -> Loaded:
    """The configuration, once it can be told: with Heartbeat's files, only an interface that is up says who is who."""
    told = ""
    while True:
        try:
            return load(path, RESOURCE_KINDS, node)
        except NotYet as error:
            if told != str(error):
                log.warning("waiting for the network: %s", error)
                told = str(error)
            time.sleep(LOOK_AGAIN)


def _switched_from_kept(path: Path, node: str) -> str:
    """As `_switched`: a push also replaces a file that somebody has left half edited, and that does not load.

    A refused push leaves the kept text behind, so it may describe a cluster that is long gone.
    """
    kept = kept_config(path)
    if kept is None or not os.path.exists(kept.state_dir / DATABASE):
        return ""
    try:
        return _switched(Loaded(kept, this_node(kept, node)))
    except StoreError:
        return ""  # if the error matters, the attempt with the file itself reports it


def _switched(loaded: Loaded) -> str:
    """Puts a committed configuration into the file, and returns this node's name; "" if none was waiting."""
    config, node = loaded.config, loaded.node
    return node if config.path.is_file() and node in config.spec.names and put_in_place(config, node) else ""
