"""The commands of `hamgr` with their options. A command's module is imported only when it runs, for a quick start."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from hamgr import __version__
from hamgr.machine import arguments


def parser_for(given: list[str]) -> arguments.Parser:
    """given: the words of the command line. The lab is slow to import, so its options come only if it is named."""
    parser = arguments.Parser(prog="hamgr", description="Look after a hamgr cluster.")
    parser.add_argument("--version", action="version", version=f"hamgr {__version__}")
    parser.add_argument("--socket", metavar="PATH", help="the daemon's admin socket (or HAMGR_SOCKET)")
    parser.add_argument("--config", type=Path, metavar="FILE", help="take the admin socket from this file")
    parser.add_argument(
        "--ha-dir", type=Path, dest="config", metavar="DIR", help="or from Heartbeat's files in this one"
    )
    command = _Commands(parser)
    _add_questions(command)
    _add_requests(command)
    _add_upkeep(command)
    _add_setup(command)
    lab = command("lab", "lab.cli:run", "a real cluster in network namespaces on this machine", json=False)
    if "lab" in given:
        from hamgr.lab.cli import add_arguments

        add_arguments(lab)
    return parser


class _Commands:
    """Adds commands to a parser."""

    def __init__(self, parser: argparse.ArgumentParser) -> None:
        self._all = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def __call__(self, name: str, function: str, text: str, json: bool = True) -> argparse.ArgumentParser:
        """function: "module:name" below `hamgr`. It takes the parsed arguments and returns the exit code."""
        one = self._all.add_parser(name, help=text, description=text)
        one.set_defaults(hamgr_command=f"hamgr.{function}")
        if json:
            one.add_argument("--json", action="store_true", help="print JSON")
        return one


def _add_questions(command: _Commands) -> None:
    status = command("status", "cli.status:status", "say whether all is well, who runs what, and what is awaited")
    text = "for monitoring: the first line alone; 0: all is well, 1: something needs you, 2: no answer"
    status.add_argument("--check", action="store_true", help=text)
    explain = command("explain", "cli.explain:explain", "say why a group runs on its node, and not on another one")
    explain.add_argument("group")
    links = command(
        "links", "cli.links:links", "say how well each link works: loss, round trip, jitter, refused frames"
    )
    links.add_argument("--watch", action="store_true", help="again each second, until Ctrl-C")
    watch = command("watch", "cli.status:watch", "print what happens, as it happens")
    watch.add_argument("--past", type=arguments.number(0, 1000), default=0, metavar="N", help="N earlier events first")
    watch.add_argument("--no-follow", action="store_true", help="end after the earlier events")


def _add_requests(command: _Commands) -> None:
    standby = command("standby", "cli.requests:standby", "move all groups away from a node for good; or some, once")
    standby.add_argument("words", nargs="*", metavar="[NODE] [all|local|foreign|failback]", action=_NodeAndSelection)
    standby.add_argument("--force", action="store_true", help="also if a group that runs would run nowhere then")
    online = command("online", "cli.requests:standby", "end a node's standby")
    online.add_argument("words", nargs="*", metavar="[NODE]", action=_NodeAndSelection)
    online.set_defaults(force=False)
    takeover = command("takeover", "cli.requests:takeover", "move a group (or all) to a node, by default this one")
    takeover.add_argument("group", nargs="?", default="", metavar="[GROUP|all|local|foreign|failback]")
    takeover.add_argument("--node", default="")
    release = command("release", "cli.requests:release", "undo a takeover: the cluster chooses the group's node again")
    release.add_argument("group")
    rebalance = command(
        "rebalance", "cli.rebalance:rebalance", "move spread groups so that the nodes are as even as they can be"
    )
    rebalance.add_argument("groups", nargs="*", metavar="GROUP", help="move only these")
    rebalance.add_argument("--dry-run", action="store_true", help="only print what would be moved, and why")
    rebalance.add_argument("--yes", action="store_true", help="don't ask for confirmation")
    fence = command(
        "fence", "cli.requests:fence", "turn a node off; `fence ack NODE`: say that it is off; `fence history`"
    )
    fence.add_argument("words", nargs="+", metavar="[ack|history] NODE")
    fence.add_argument("--yes", action="store_true", help="(ack) don't ask for confirmation")
    confirm = command(
        "confirm", "cli.requests:confirm", "let be done what waits for a human: a fencing, a group that moves"
    )
    confirm.add_argument("name", nargs="?", default="", metavar="[NODE|GROUP]")
    maintenance = command("maintenance", "cli.requests:maintenance", "leave everything as it is, until it is off again")
    maintenance.add_argument("word", choices=("on", "off"))
    cleanup = command("cleanup", "cli.requests:cleanup", "forget a group's failures on a node, by default this one")
    cleanup.add_argument("group")
    cleanup.add_argument("--node", default="")


def _add_upkeep(command: _Commands) -> None:
    check = command("check", "cli.check:check", "check a configuration file")
    check.add_argument("file", type=Path, nargs="?", help="a hamgr.toml, or a directory of Heartbeat's")
    check.add_argument("--node", default="", help="check also what only this machine can see, as this node")
    config = command(
        "config", "cli.config:config", "`config push`: bring a configuration to all nodes; all switch to it, or none"
    )
    config.add_argument("verb", choices=("push", "undo", "withdraw"), help="withdraw: cancel a push that hangs")
    config.add_argument("file", nargs="?", type=Path, help="FILE: the configuration (/etc/hamgr/hamgr.toml)")
    config.add_argument("--check", action="store_true", help="only have every node check it")
    arbiter = command(
        "arbiter", "cli.arbiter:arbiter", "`accept` another one in place of a lost one; `explain` the votes of a disk"
    )
    arbiter.add_argument("verb", choices=("accept", "explain"))
    arbiter.add_argument("--yes", action="store_true", help="(accept) don't ask for confirmation")
    quorum = command(
        "quorum", "cli.quorum:quorum", "who votes, and who is a quorum; `quorum override`: go on here without one"
    )
    quorum.add_argument("verb", nargs="?", choices=("show", "override"), default="show")
    quorum.add_argument("--yes", action="store_true", help="(override) all is made sure of: don't ask")
    alert = command("alert", "cli.alert:alert", "`alert test [NAME]`: have hamgrd send a test by each alert")
    alert.add_argument("verb", choices=("test",))
    alert.add_argument("name", nargs="?", default="", help="only this one")
    _resource_arguments(
        command("resource", "cli.resource_kinds:kinds", "the kinds of resources; try those of a group", False)
    )
    _node_arguments(command("node", "cli.nodes:node", "add a node to the cluster while it runs, or remove one"))


def _add_setup(command: _Commands) -> None:
    init = command("init", "cli.init:init", "say that this cluster is new, before hamgrd first starts", json=False)
    init.add_argument("--node", default="", help="this node's name (the host name)")
    text = "let this machine take a node's place, with a moved disk or from a backup, before hamgrd starts"
    adopt = command("adopt", "cli.adopt:adopt", text, json=False)
    adopt.add_argument("--node", default="", help="which node (the host name)")
    adopt.add_argument("--yes", action="store_true", help="no other machine is that node: don't ask")
    join = command(
        "join", "cli.join:join", "get this node an identity at an arbiter, by a token of `hamgr-arbiter enroll`"
    )
    join.add_argument("token", nargs="?", default="", metavar="TOKEN", help="or -: read it from standard input")
    join.add_argument("--renew", action="store_true", help="ask for a new certificate, if it is time")
    join.add_argument("--show", action="store_true", help="say what is there")
    join.add_argument("--force", action="store_true", help="(--renew) although it is not time yet")
    join.add_argument("--node", default="", help="this node's name (the host name)")
    join.add_argument("--identity", type=Path, metavar="FILE", help="where it is kept (/etc/hamgr/arbiter.identity)")
    join.add_argument("--write", action="store_true", help="put the arbiter into the configuration here")
    _import_arguments(
        command("import", "cli.linuxha_import:import_directory", "turn Heartbeat's files into a hamgr.toml", json=False)
    )
    _key_arguments(command("key", "cli.keys:key", "make, list and change the cluster's keys, while the daemons run"))
    tls = command(
        "tls", "cli.tls:tls", "make certificates for the gRPC links: an authority, and one for each node", json=False
    )
    tls.add_argument("verb", choices=("ca", "issue"))
    tls.add_argument("directory", help="of the authority; not on a node")
    tls.add_argument("node", nargs="?", default="", help="(issue) whose certificate")
    tls.add_argument("--days", type=arguments.number(1, 3650), default=730, metavar="N", help="(issue) valid for")
    disk = command(
        "disk", "cli.disk:disk", "a shared disk for heartbeats and fencing: make it, show it, take pills back"
    )
    disk.add_argument("verb", choices=("init", "show", "clear"))
    disk.add_argument("device", help="a disk that all nodes reach, or a partition of one")
    disk.add_argument("node", nargs="?", default="", help="(clear) whose pill; by default all")
    disk.add_argument("--proven", default="", metavar="TIME", help="(init) silence that proves a death that was told")
    disk.add_argument("--force", action="store_true", help="(init) overwrite what is there")
    disk.add_argument("--new-votes", action="store_true", help="(init) forget the arbiter's votes, which are damaged")


def _resource_arguments(one: argparse.ArgumentParser) -> None:
    verbs = one.add_subparsers(dest="verb", required=True, metavar="VERB")
    kinds = verbs.add_parser("kinds", help="all kinds of resources, with their options")
    text = "start and stop a group's resources here, twice each, and say which rules they break"
    check = verbs.add_parser("check", help=text, description=text + "; the group must be stopped on every node")
    check.add_argument("group")
    check.add_argument("resource", nargs="?", default="", help="only this one (those before it are started for it)")
    check.add_argument("--node", default="", help="this node's name (the host name)")
    check.add_argument("--yes", action="store_true", help="the group is stopped everywhere: don't ask")
    check.set_defaults(hamgr_command="hamgr.cli.resource:check")
    describe = verbs.add_parser("describe", help="the parameters and time-outs of an OCF agent")
    describe.add_argument("agent", help="such as ocf:heartbeat:IPaddr2")
    describe.set_defaults(hamgr_command="hamgr.cli.resource_kinds:describe")
    for verb in (kinds, check, describe):
        verb.add_argument("--json", action="store_true", help="print JSON")


def _node_arguments(node: argparse.ArgumentParser) -> None:
    node.add_argument("verb", choices=("add", "remove"))
    node.add_argument("name", help="of the node")
    node.add_argument("--address", action="append", default=[], metavar="LINK=IP", help="(add) on a udp or grpc link")
    node.add_argument("--interface", action="append", default=[], metavar="LINK=NAME", help="(add) where it differs")
    node.add_argument("--fence", default="", metavar="AGENT", help="(add) the agent of its fence device")
    node.add_argument("--fence-option", action="append", default=[], metavar="NAME=VALUE", help="(add) of that agent")
    node.add_argument("--check", action="store_true", help="show the change, have every node check it, and no more")


def _key_arguments(key: argparse.ArgumentParser) -> None:
    key.add_argument("verb", metavar="new|list|activate|retire|reload", help="new: a new file, or one more key in it")
    key.add_argument("words", nargs="*", metavar="[FILE] [NUMBER]", help="FILE: the configuration's key_file")
    key.add_argument("--method", default="hmac-sha256", help="(new) hmac-sha256, blake2s, sha1 or chacha20-poly1305")
    key.add_argument("--force", action="store_true", help="even if it cuts off a peer that is heard")


def _import_arguments(one: argparse.ArgumentParser) -> None:
    one.add_argument("directory", type=Path, nargs="?", help="with ha.cf (/etc/ha.d)")
    one.add_argument("-o", "--output", type=Path, metavar="FILE", help="a new file, in place of standard output")
    one.add_argument("--key-file", type=Path, metavar="FILE", help="make this key file out of authkeys")
    one.add_argument("--force", action="store_true", help="overwrite the output")
    one.add_argument("--node", default="", help="this node's name (the host name)")


class _NodeAndSelection(argparse.Action):
    """A node, by default this one, and with standby one of Heartbeat's words for some of its groups."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        values: Any,
        option_string: str | None = None,
    ) -> None:
        from hamgr.core.cluster import SELECTIONS

        words = list(values)
        most = 1 + (parser.prog.endswith("standby") and words[-1:] != [] and words[-1] in SELECTIONS)
        if len(words) > most:
            parser.error(f"found {' '.join(words)!r}, allowed {self.metavar}")
        setattr(namespace, self.dest, words)
