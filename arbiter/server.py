"""hamgr-arbiter: the command that serves the votes of clusters, and looks after them."""

from __future__ import annotations

import argparse
import asyncio
import logging
import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from arbiter.config import DEFAULT_CONFIG, ArbiterConfig, load_all_keys, load_default
from arbiter.enrolment.registry import RegistryError, Roll
from arbiter.stores import has_registry, registry_of
from arbiter.votes.store import StoreError
from hamgr import __version__
from hamgr.config.problems import ConfigError
from hamgr.links.keys import Keys, load_keys
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command
from hamgr.state.explanations import ExplanationsError

DONE, FAILED, USAGE = 0, 1, 2

SERVICE_USER = "hamgr-arbiter"
"""`User=` of the systemd unit."""

OVERDUE = 0.2
"""The last part of a certificate's validity: it should have been renewed by then, when a third was left."""


def _check(config: ArbiterConfig) -> int:
    """Raises ConfigError, RegistryError."""
    load_all_keys(config, _load_keys_of_the_service)
    roll = Roll()
    if has_registry(config):
        registry = registry_of(config)
        try:
            roll = registry.load()
        finally:
            registry.close()
    for warning in _warnings(config, roll):
        print(f"warning: {warning}")
    count = len(config.key_files)
    print(f"{config.path}: good, {count} cluster(s) with a key file, {len(roll.clusters)} enrolled")
    return DONE


def _load_keys_of_the_service(path: Path) -> Keys:
    """Root runs the check, but the service needs the file to belong to its own user. Raises KeyFileError."""
    owner = None
    with suppress(OSError, KeyError):  # `load_keys` reports a missing file, and an owner without a name
        if path.owner() == SERVICE_USER:
            owner = path.stat().st_uid
    return load_keys(path, owner)


def _warnings(config: ArbiterConfig, roll: Roll) -> Iterator[str]:
    for name in sorted(roll.clusters.keys() & config.key_files.keys()):
        yield (
            f"cluster.{name}: this cluster is enrolled too; the arbiter uses its key file and ignores its certificates"
        )
    now = time.time()
    newest = roll.newest(now)
    for (cluster, node), certificate in sorted(newest.items()):
        if now > certificate.ends - OVERDUE * (certificate.ends - certificate.issued):
            ends = f"{datetime.fromtimestamp(certificate.ends, UTC):%Y-%m-%d}"
            yield (
                f"{node} of cluster {cluster} has not renewed its certificate, which expires on {ends}: check that"
                " hamgrd runs there"
            )
    for cluster in sorted(roll.clusters.keys() - {cluster for cluster, _node in newest}):
        yield (
            f"cluster {cluster} is enrolled, but no node has a certificate: `hamgr-arbiter enroll {cluster}` prints"
            " a new token"
        )


def _carry_out(config: ArbiterConfig, options: argparse.Namespace) -> int:
    """What each command needs is loaded with it."""
    match options.command:
        case "check":
            return _check(config)
        case "run":
            from arbiter.serving.handshakes import have_grpc_speak

            have_grpc_speak()
            from arbiter.serving.hosting import ListenError, serve

            try:
                asyncio.run(serve(config))
            except ListenError as error:
                print(f"hamgr-arbiter: {error}", file=sys.stderr)
                return USAGE
            except (StoreError, RegistryError) as error:
                # As a full disk: what may be mended without a new start by hand (its unit tries again).
                print(f"hamgr-arbiter: {error}", file=sys.stderr)
                return FAILED
            return DONE
        case "backup" | "restore":
            from arbiter.operator import backup

            with _given_to_the_service(config):
                return backup.carry_out(config, options)
        case _:
            from arbiter.operator import commands

            with _given_to_the_service(config):
                return commands.carry_out(config, options)


@contextmanager
def _given_to_the_service(config: ArbiterConfig) -> Iterator[None]:
    """What root's commands make must belong to the user that the service runs as: the state directory's owner."""
    try:
        yield
    finally:
        if os.geteuid() == 0 and config.state_dir.exists():
            owner = config.state_dir.stat()
            for file in config.state_dir.iterdir():
                if file.lstat().st_uid != owner.st_uid:
                    os.chown(file, owner.st_uid, owner.st_gid, follow_symlinks=False)


def _parser() -> arguments.Parser:
    parser = arguments.Parser(prog="hamgr-arbiter", description="Break ties in hamgr clusters, from a third host.")
    parser.add_argument("--version", action="version", version=f"hamgr-arbiter {__version__}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND", help="the default is run")

    def command(name: str, purpose: str, details: str = "") -> argparse.ArgumentParser:
        description = f"{purpose[0].upper()}{purpose[1:]}. {details}".strip()
        added = commands.add_parser(name, help=purpose, description=description)
        added.add_argument(
            "--config", type=Path, metavar="FILE", help=f"configuration file (default: {DEFAULT_CONFIG})"
        )
        return added

    command("run", "serve the clusters", "On SIGHUP, the arbiter reads its key files and enrolments again.")
    command("check", "check the configuration", "Also warn of nodes that do not renew their certificates.")
    listed = command("list", "list all clusters with their last votes")
    show = command("show", "show a cluster's last vote, nodes and certificates")
    explain = command("explain", "show why the arbiter gave or refused its recent votes")
    enroll = command("enroll", "print a token that lets the nodes of a cluster join")
    revoke = command(
        "revoke", "revoke the certificates of one node, or of all nodes", "Also delete the cluster's tokens."
    )
    forget = command("forget", "delete a cluster's enrolment and its record of votes")
    ca = command("ca", "list or change the certificate authorities")
    backup = command("backup", "save all records and enrolments in a file")
    restore = command("restore", "restore a backup", "Stop the arbiter first.")
    init = command(
        "init",
        "vote for a cluster without waiting for its nodes to report",
        "Use this only if no missing node can still use an earlier vote. Stop the arbiter first.",
    )
    for each in (show, explain, enroll, revoke, forget, init):
        each.add_argument("cluster", metavar="CLUSTER", help="name of the cluster")
    for each in (listed, show, enroll):
        each.add_argument("--json", action="store_true", help="print JSON")
    explain.add_argument("--json", action="store_true", help="print one JSON object per line")
    _add_token_options(enroll)
    revoke.add_argument("node", nargs="?", default="", metavar="NODE", help="name of the node (default: all nodes)")
    forget.add_argument("--yes", action="store_true", help="do not ask for confirmation")
    verbs = "list the authorities, create one, sign with one from now on, or delete one"
    ca.add_argument("verb", choices=("list", "new", "activate", "retire"), help=verbs)
    ca.add_argument("number", nargs="?", type=int, metavar="NUMBER", help="the authority to activate or retire")
    ca.add_argument("--force", action="store_true", help="activate or retire it even if that locks nodes out")
    ca.add_argument("--json", action="store_true", help="print the list as JSON")
    backup.add_argument("file", type=Path, metavar="FILE", help="file to write; it will contain private keys")
    restore.add_argument("file", type=Path, metavar="FILE", help="file that `hamgr-arbiter backup` wrote")
    new_store = "use this if the lost host might start again; then run `hamgr arbiter accept` in each cluster"
    restore.add_argument("--new-store", action="store_true", help=new_store)
    restore.add_argument("--yes", action="store_true", help="replace existing enrolments without asking")
    return parser


def _add_token_options(enroll: argparse.ArgumentParser) -> None:
    add = enroll.add_argument
    add("--nodes", type=int, choices=range(1, 17), default=2, metavar="N", help="how many nodes may join (default: 2)")
    add("--node", action="append", default=[], help="let only this node join; repeat it for more nodes")
    add("--valid", default="1h", metavar="TIME", help="lifetime of the token, up to a week (default: 1h)")
    add("--address", action="append", default=[], metavar="IP", help="where nodes reach this machine; may be repeated")


def main(argv: list[str] | None = None) -> int:
    words = sys.argv[1:] if argv is None else argv
    parser = _parser()
    if not parser.command_in(words) and (not words or words[0].startswith("--config")):
        words = ["run", *words]
    # systemd does not restart the arbiter after exit code 2, and an error of the system may pass.
    usage = FAILED if parser.command_in(words) == "run" else USAGE
    return run_command("hamgr-arbiter", lambda: _main(parser.parse_args(words), words), usage=usage)


def _main(options: argparse.Namespace, words: list[str]) -> int:
    if wrong := arguments.fault(words) or arguments.fault_of_names(options):
        print(f"hamgr-arbiter {options.command}: {wrong}", file=sys.stderr)
        return USAGE
    logging.basicConfig(stream=sys.stderr, level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    try:
        return _carry_out(load_default(options.config), options)
    except (ConfigError, StoreError, RegistryError, ExplanationsError) as error:
        print(f"hamgr-arbiter: {error}", file=sys.stderr)
        return USAGE


if __name__ == "__main__":
    sys.exit(main())
