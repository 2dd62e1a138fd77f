"""The commands of `hamgr` with their options. A command's module is imported only when it runs, for a quick start."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

from hamgr import __version__
from hamgr.cli import target
from hamgr.cli.drill import options as drill_options
from hamgr.cli.importing import options as import_options
from hamgr.cli.rehearse import options as rehearse_options
from hamgr.cli.replay import options as replay_options
from hamgr.cli.setup import options as setup_options
from hamgr.cli.what_if import options as what_if_options
from hamgr.cli.why import options as why_options
from hamgr.machine import arguments

_WHICH_NODE = "name of the node (default: this node)"
_EPILOG = "Exit codes: 0 done, 1 refused or failed, 2 wrong usage or a mistake in the configuration, 130 interrupted."


def parser_for(given: list[str]) -> arguments.Parser:
    """given: the words of the command line. The lab is slow to import, so its options come only if it is named."""
    parser = arguments.Parser(prog="hamgr", description="Set up, inspect and control a hamgr cluster.", epilog=_EPILOG)
    parser.add_argument("--version", action="version", version=f"hamgr {__version__}")
    parser.add_argument(
        "--socket", metavar="PATH", help="admin socket of hamgrd (default: HAMGR_SOCKET, or /run/hamgr/admin.sock)"
    )
    parser.add_argument("--config", type=Path, metavar="FILE", help="use this configuration and its admin socket")
    parser.add_argument(
        "--ha-dir", type=Path, dest="config", metavar="DIR", help="like --config, for Heartbeat's files"
    )
    target.add_options(parser)
    command = _Commands(parser)
    _add_questions(command)
    _add_records(command)
    _add_proofs(command)
    _add_requests(command)
    _add_upkeep(command)
    _add_logins(command)
    _add_setup(command)
    lab = command("lab", "lab.cli:run", "run a test cluster in network namespaces on this machine", json=False)
    if "lab" in given and parser.command_in(given) in ("lab", "") and not target.is_client_only():
        from hamgr.lab.cli import add_arguments

        add_arguments(lab)
    return parser


class _Commands:
    """Adds commands to a parser."""

    def __init__(self, parser: argparse.ArgumentParser) -> None:
        self._all = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
        self._client_only = target.is_client_only()

    def __call__(self, name: str, function: str, text: str, json: bool = True) -> argparse.ArgumentParser:
        """function: "module:name" below `hamgr`. It takes the parsed arguments and returns the exit code."""
        hidden = self._client_only and name not in target.OF_THE_CLIENT
        listed: dict[str, Any] = {} if hidden else {"help": text}
        one = self._all.add_parser(name, description=f"{text[0].upper()}{text[1:]}.", **listed)
        one.set_defaults(hamgr_command=f"hamgr.{function}")
        if json:
            one.add_argument("--json", action="store_true", help="print JSON")
        return one


def _add_questions(command: _Commands) -> None:
    status = command("status", "cli.status:status", "show where the groups run, and what needs your attention")
    text = "print only the first line; exit with 0 if all is well, 1 if not, 2 if hamgrd does not answer"
    status.add_argument("--check", action="store_true", help=text)
    explain = command("explain", "cli.explain:explain", "show why a group runs on its node, and not on another one")
    explain.add_argument("group", metavar="GROUP", help="name of the group")
    links = command("links", "cli.links:links", "show the state, loss and round trip of each heartbeat link")
    links.add_argument("--watch", action="store_true", help="refresh every second until you press Ctrl-C")
    watch = command("watch", "cli.status:watch", "print events as they happen")
    watch.add_argument(
        "--past",
        type=arguments.number(0, 1000),
        default=0,
        metavar="N",
        help="start with the last N events (at most 1000)",
    )
    watch.add_argument("--no-follow", action="store_true", help="exit after the past events")


def _add_records(command: _Commands) -> None:
    why_options.add_why(command("why", "cli.why.command:why", "tell what happened, and for what reason"))
    why_options.add_events(command("events", "cli.why.events:events", "list the past events of all nodes"))
    text = "feed a recording to the core again, and show its decisions"
    replay_options.add_arguments(command("replay", "cli.replay.command:replay", text))
    audit = command("audit", "cli.audit:audit", "show who changed what, from where, and with which result")
    audit.add_argument("words", nargs="*", metavar="WORD", help="only changes with these words, such as `fence b`")
    audit.add_argument("--since", default="", metavar="TIME", help='an age such as 2h or 7d, or "2026-03-01 14:30"')
    audit.add_argument("--until", default="", metavar="TIME", help="like --since, for the end")
    audit.add_argument("--who", default="", metavar="NAME", help="only callers whose name contains this")
    audit.add_argument("--asked", default="", metavar="NODE", help="only requests that this node received")
    results = ("done", "refused", "failed", "denied", "running", "unknown")
    audit.add_argument("--result", action="append", default=[], choices=results, help="only this result; repeatable")
    amount = audit.add_mutually_exclusive_group().add_argument
    text = "only the newest N entries (default: 50; all with --since or --json)"
    amount("--last", type=arguments.number(1, 100_000), default=0, metavar="N", help=text)
    amount("--all", action="store_true", help="show all entries that match")
    report = command("report", "cli.report:report", "pack status, logs and configuration of all nodes, without secrets")
    text = "a new .tar.gz file, or a directory for it (default: the current directory)"
    report.add_argument("file", nargs="?", type=Path, default=Path(), metavar="FILE", help=text)
    text = "lines of each log (default: 500, at most 5000)"
    report.add_argument("--lines", type=arguments.number(1, 5000), default=0, metavar="N", help=text)


def _add_proofs(command: _Commands) -> None:
    text = "show what faults would do to your cluster, in the simulator"
    what_if_options.add_arguments(command("what-if", "cli.what_if.command:what_if", text))
    text = "run your cluster in namespaces on this machine, and break it for real"
    rehearse_options.add_arguments(command("rehearse", "cli.rehearse.command:rehearse", text))
    text = "show or run the harmless proofs that the cluster could take over"
    drill_options.add_arguments(command("drill", "cli.drill.command:drill", text))


def _add_requests(command: _Commands) -> None:
    standby = command("standby", "cli.requests:standby", "move all groups off a node until you run `hamgr online`")
    text = (
        "the node (default: this one). `local` hands over, once, the groups that prefer it;"
        " `foreign` and `failback` hand over the other groups"
    )
    standby.add_argument(
        "words", nargs="*", metavar="[NODE] [all|local|foreign|failback]", action=_NodeAndSelection, help=text
    )
    standby.add_argument("--force", action="store_true", help="go ahead even if a group can run nowhere else")
    online = command("online", "cli.requests:standby", "let a standby node run groups again")
    online.add_argument("words", nargs="*", metavar="NODE", action=_NodeAndSelection, help=_WHICH_NODE)
    online.set_defaults(force=False)
    takeover = command("takeover", "cli.requests:takeover", "move groups to a node and hold them there")
    text = "default: all. `local` and `failback` are the groups that prefer the node; `foreign` are the others"
    takeover.add_argument("group", nargs="?", default="", metavar="GROUP|all|local|foreign|failback", help=text)
    takeover.add_argument("--node", default="", help=_WHICH_NODE)
    release = command("release", "cli.requests:release", "let the cluster place a group again after a takeover")
    release.add_argument("group", metavar="GROUP", help="name of the group")
    rebalance = command("rebalance", "cli.rebalance:rebalance", "move spread groups to even out the load")
    rebalance.add_argument("groups", nargs="*", metavar="GROUP", help="move only these groups")
    rebalance.add_argument("--dry-run", action="store_true", help="only show the moves and their reasons")
    rebalance.add_argument("--yes", action="store_true", help="don't ask for confirmation")
    fence = command("fence", "cli.requests:fence", "power a node off, confirm that it is off, or list past fencings")
    text = "`NODE` powers it off; `ack NODE` confirms that you saw it off; `history [NODE]` lists past fencings"
    fence.add_argument("words", nargs="+", metavar="[ack|history] NODE", help=text)
    fence.add_argument("--yes", action="store_true", help="(ack) don't ask for confirmation")
    confirm = command("confirm", "cli.requests:confirm", "approve a fencing or a takeover that waits for you")
    confirm.add_argument("name", nargs="?", default="", metavar="NODE|GROUP", help="approve only this (default: all)")
    maintenance = command("maintenance", "cli.maintenance:maintenance", "leave the cluster, a node or a group alone")
    maintenance.add_argument("word", choices=("on", "off"), help="begin or end the maintenance")
    part = maintenance.add_mutually_exclusive_group()
    part.add_argument("--node", help="only this node, with its groups (default: the whole cluster)")
    part.add_argument("--group", help="only this group")
    part.add_argument("--network", action="store_true", help="the whole cluster, and no isolated node is reset")
    maintenance.add_argument("--yes", action="store_true", help="(on --network) don't ask for confirmation")
    cleanup = command("cleanup", "cli.requests:cleanup", "forget a group's failures on a node")
    cleanup.add_argument("group", metavar="GROUP", help="name of the group")
    cleanup.add_argument("--node", default="", help=_WHICH_NODE)


def _add_upkeep(command: _Commands) -> None:
    check = command("check", "cli.check:check", "check a configuration file")
    check.add_argument(
        "file",
        type=Path,
        nargs="?",
        help="a hamgr.toml, or a directory with ha.cf (default: /etc/hamgr/hamgr.toml)",
        metavar="FILE",
    )
    check.add_argument("--node", default="", help="also check this machine's files and interfaces, as this node")
    config = command("config", "cli.config:config", "change the configuration on all nodes at once")
    text = (
        "`push` sends the file; `undo` goes back to the previous one; `withdraw` cancels an unfinished push;"
        " `pull` writes the running configuration to a new file"
    )
    config.add_argument("verb", choices=("push", "undo", "withdraw", "pull"), help=text)
    config.add_argument("file", nargs="?", type=Path, metavar="FILE", help="default: /etc/hamgr/hamgr.toml")
    config.add_argument("--check", action="store_true", help="let every node check the file, but change nothing")
    config.add_argument("--yes", action="store_true", help="(push) don't ask when some fault gets worse")
    config.add_argument("--no-what-if", action="store_true", help="(push) don't simulate what the change does")
    arbiter = command("arbiter", "cli.arbiter:arbiter", "accept a new arbiter, or explain a disk arbiter's votes")
    text = "`accept` replaces a lost arbiter by the one that answers now; `explain` shows the recent votes"
    arbiter.add_argument("verb", choices=("accept", "explain"), help=text)
    arbiter.add_argument("--yes", action="store_true", help="(accept) don't ask for confirmation")
    quorum = command("quorum", "cli.quorum:quorum", "show the votes, or go on without a quorum")
    text = "default: show. Use `override` only when you know that all missing nodes are off"
    quorum.add_argument("verb", nargs="?", choices=("show", "override"), default="show", help=text)
    quorum.add_argument("--yes", action="store_true", help="(override) don't ask for confirmation")
    alert = command("alert", "cli.alert:alert", "check that alerts arrive")
    alert.add_argument("verb", choices=("test",), help="send a test message through each alert")
    alert.add_argument("name", nargs="?", default="", metavar="NAME", help="test only this alert")
    _resource_arguments(
        command("resource", "cli.resource_kinds:kinds", "list the kinds of resources, or test a group", False)
    )
    _node_arguments(command("node", "cli.nodes:node", "add a node to the cluster while it runs, or remove one"))


def _add_logins(command: _Commands) -> None:
    login = command("login", "cli.login:login", "store a cluster and your certificate, for --cluster")
    login.add_argument("address", metavar="ADDRESS[:PORT]", help="any one node (default port: 5414)")
    login.add_argument("certificate", type=Path, metavar="CERTIFICATE", help="your NAME.pem, from `hamgr tls issue`")
    login.add_argument("--key", type=Path, metavar="FILE", help="your key (default: NAME.key beside the certificate)")
    login.add_argument("--ca", type=Path, metavar="FILE", help="the authority (default: ca.pem beside the certificate)")
    login.add_argument("--name", default="", help="your name for the cluster (default: its own name)")
    logout = command("logout", "cli.login:logout", "forget a stored cluster", json=False)
    logout.add_argument("name", metavar="NAME", help="your name for the cluster")
    command("clusters", "cli.clusters:clusters", "show all stored clusters, one line each")


def _add_setup(command: _Commands) -> None:
    text = "create a cluster by answering questions; add a node, or replace a dead one"
    setup_options.add_arguments(command("setup", "cli.setup.command:setup", text, json=False))
    units = command("install-units", "cli.units:install_units", "write the systemd units for this installation")
    units.add_argument("--node", default="", help="start hamgrd with this node name (default: the host name)")
    units.add_argument("--directory", type=Path, metavar="DIR", help="write them here (default: /etc/systemd/system)")
    units.add_argument("--force", action="store_true", help="also replace a unit that was edited or masked")
    init = command("init", "cli.init:init", "mark the cluster as new, before hamgrd first starts", json=False)
    init.add_argument("--node", default="", help="this node's name (default: the host name)")
    text = "take a node's place after you moved its disk or restored a backup; run it before hamgrd starts"
    adopt = command("adopt", "cli.adopt:adopt", text, json=False)
    adopt.add_argument("--node", default="", help="the node to replace (default: the host name)")
    adopt.add_argument("--yes", action="store_true", help="confirm that no other machine runs as that node")
    join = command("join", "cli.join:join", "get this node's certificate from the arbiter")
    join.add_argument(
        "token",
        nargs="?",
        default="",
        metavar="TOKEN",
        help="from `hamgr-arbiter enroll`; - reads it from standard input",
    )
    join.add_argument("--renew", action="store_true", help="renew the certificate if that is due")
    join.add_argument("--show", action="store_true", help="show the current certificate")
    join.add_argument("--force", action="store_true", help="(--renew) renew even if it is not due")
    join.add_argument("--node", default="", help="this node's name (default: the host name)")
    join.add_argument("--identity", type=Path, metavar="FILE", help="default: /etc/hamgr/arbiter.identity")
    join.add_argument("--write", action="store_true", help="also add [arbiter] to this node's configuration")
    import_options.add_arguments(
        command(
            "import", "cli.importing.command:import_files", "convert the files of Heartbeat or keepalived", json=False
        )
    )
    text = "take over from keepalived or Heartbeat while clients keep working"
    over = command("changeover", "cli.changeover.command:changeover", text, json=False)
    text = (
        "run `prepare` on each node, `retire` on each standby node, and `finish` on the active node."
        " Before `finish`, `back` returns this node to the old manager (default: status)"
    )
    verbs = ("status", "prepare", "retire", "finish", "back")
    over.add_argument("verb", nargs="?", choices=verbs, default="status", help=text)
    over.add_argument("--node", default="", help="this node's name (default: the host name)")
    _key_arguments(command("key", "cli.keys:key", "create, list and change the cluster's keys"))
    tls = command("tls", "cli.tls:tls", "create certificates for nodes and people", json=False)
    tls.add_argument("verb", choices=("ca", "issue"), help="create the authority, or issue a certificate")
    tls.add_argument("directory", metavar="DIRECTORY", help="directory of the authority; keep it off the nodes")
    tls.add_argument("node", nargs="?", default="", metavar="NAME", help="(issue) name of the node or the person")
    tls.add_argument("--role", choices=("viewer", "operator", "admin"), help="(issue) for a person with this role")
    tls.add_argument(
        "--days",
        type=arguments.number(1, 3650),
        default=730,
        metavar="N",
        help="(issue) lifetime in days (default: 730)",
    )
    disk = command("disk", "cli.disk:disk", "manage a shared disk for heartbeats, fencing and votes")
    disk.add_argument("verb", choices=("init", "show", "clear"), help="format it, show it, or remove poison pills")
    disk.add_argument("device", metavar="DEVICE", help="a disk or partition that all nodes reach")
    disk.add_argument("node", nargs="?", default="", metavar="NODE", help="(clear) only the pill of this node")
    text = "(init) a node with a pill counts as off after this much silence (default: twice the deadtime)"
    disk.add_argument("--proven", default="", metavar="TIME", help=text)
    disk.add_argument("--force", action="store_true", help="(init) overwrite existing data")
    disk.add_argument("--new-votes", action="store_true", help="(init) erase the disk arbiter's damaged votes")


def _resource_arguments(one: argparse.ArgumentParser) -> None:
    verbs = one.add_subparsers(dest="verb", required=True, metavar="VERB")
    kinds = verbs.add_parser("kinds", help="list the kinds of resources with their options")
    text = "start and stop a group's resources here, twice each, and report their faults"
    check = verbs.add_parser("check", help=text, description=text + "; the group must be stopped on every node")
    check.add_argument("group", metavar="GROUP", help="name of the group")
    check.add_argument(
        "resource", nargs="?", default="", metavar="RESOURCE", help="test only this one; earlier ones start too"
    )
    check.add_argument("--node", default="", help="this node's name (default: the host name)")
    check.add_argument("--yes", action="store_true", help="confirm that the group is stopped on every node")
    check.set_defaults(hamgr_command="hamgr.cli.resource:check")
    describe = verbs.add_parser("describe", help="show the parameters and time-outs of an OCF agent")
    describe.add_argument("agent", metavar="AGENT", help="name of the agent, such as ocf:heartbeat:IPaddr2")
    describe.set_defaults(hamgr_command="hamgr.cli.resource_kinds:describe")
    for verb in (kinds, check, describe):
        verb.add_argument("--json", action="store_true", help="print JSON")


def _node_arguments(node: argparse.ArgumentParser) -> None:
    node.add_argument("verb", choices=("add", "remove"), help="edit the configuration this way, and push it")
    node.add_argument("name", metavar="NAME", help="name of the node")
    node.add_argument(
        "--address", action="append", default=[], metavar="LINK=IP", help="(add) its address on a udp or grpc link"
    )
    node.add_argument(
        "--interface",
        action="append",
        default=[],
        metavar="LINK=NAME",
        help="(add) its interface, if it differs from the others'",
    )
    node.add_argument("--fence", default="", metavar="AGENT", help="(add) the agent of its fence device")
    node.add_argument(
        "--fence-option", action="append", default=[], metavar="NAME=VALUE", help="(add) an option for that agent"
    )
    node.add_argument("--check", action="store_true", help="show and check the change, but do not apply it")


def _key_arguments(key: argparse.ArgumentParser) -> None:
    text = (
        "`new` adds a key, or creates the file; `list` shows the keys; `activate` sends with a key from now on;"
        " `retire` deletes a key; `reload` has hamgrd read the file again"
    )
    key.set_defaults(remote_command="hamgr.cli.loaded_keys:key")
    key.add_argument("verb", metavar="new|list|activate|retire|reload", help=text)
    key.add_argument(
        "words",
        nargs="*",
        metavar="[FILE] [NUMBER]",
        help="the key file (default: key_file of the configuration), and the key",
    )
    key.add_argument("--method", default="hmac-sha256", help="(new) hmac-sha256, blake2s, sha1 or chacha20-poly1305")
    key.add_argument("--force", action="store_true", help="go ahead even if that cuts off another node")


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
