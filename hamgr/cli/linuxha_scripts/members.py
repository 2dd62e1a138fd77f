"""`hb_addnode`, `hb_delnode`, `hb_setweight` and `hb_setsite`: change the nodes of a running cluster."""

from __future__ import annotations

import argparse
from collections.abc import Callable
from pathlib import Path

from hamgr.cli.invocation import DONE
from hamgr.cli.linuxha_scripts.script import Refused, Script, configuration, global_options
from hamgr.cli.main import on_this_node as hamgr

NORMAL_WEIGHT = 100
"""Of a node in Heartbeat. It is one vote."""

MOST_PLAIN_VOTES = 9
"""Up to here a weight is a number of votes. A weight of 50 meant half a vote, and must not become 50 votes."""

_OF_NEW_NODE = (
    ("--address", "LINK=IP", "the node's address on a udp or grpc link"),
    ("--interface", "LINK=NAME", "the node's interface on a link, if it differs from that of the other nodes"),
    ("--fence", "AGENT", "the agent of the node's fence device"),
    ("--fence-option", "NAME=VALUE", "an option of that agent"),
)


def hb_addnode() -> int:
    script = _script("hb_addnode", "Add nodes to the running cluster, one at a time, as `hamgr node add` does.")
    script.add_argument("nodes", nargs="+", metavar="NODE", help="the host name of a new node")
    for option, metavar, text in _OF_NEW_NODE:
        script.add_argument(option, dest=option, action="append", default=[], metavar=metavar, help=text)
    return script.run(_add)


def hb_delnode() -> int:
    script = _script("hb_delnode", "Remove nodes from the running cluster, one at a time, as `hamgr node remove` does.")
    script.add_argument("nodes", nargs="+", metavar="NODE", help="the name of a node")
    return script.run(_remove)


def hb_setweight() -> int:
    script = _script("hb_setweight", "Set the number of votes that a node has in the running cluster.")
    script.add_argument("node", metavar="NODE", help="the name of a node")
    text = "100 for each vote, as in Heartbeat; or the number of votes, from 0 to 9"
    script.add_argument("votes", type=_votes, metavar="WEIGHT", help=text)
    return script.run(_set_weight)


def hb_setsite() -> int:
    script = _script("hb_setsite", "Move a node of the running cluster to a site.")
    script.add_argument("node", metavar="NODE", help="the name of a node")
    script.add_argument("site", metavar="SITE", help='the site\'s name; nodes without a site go to the site "default"')
    return script.run(_set_site)


def _script(prog: str, description: str) -> Script:
    script = Script(prog, description)
    script.add_configuration()
    return script


def _votes(weight: str) -> int:
    number = int(weight) if weight.isdecimal() else -1
    if 0 <= number <= MOST_PLAIN_VOTES:
        return number
    if number % NORMAL_WEIGHT == 0:
        return number // NORMAL_WEIGHT
    raise argparse.ArgumentTypeError(
        f"found {weight!r}, allowed 100, 200, 300 and so on (100 is one vote), or a number of votes from 0 to 9"
    )


def _add(args: argparse.Namespace) -> int:
    file = _toml(args, f"add `node {' '.join(args.nodes)}` to ha.cf")
    options = [f"{option}={value}" for option, _, _ in _OF_NEW_NODE for value in getattr(args, option)]
    if options and len(args.nodes) > 1:
        raise Refused("addresses and fence devices belong to one node. Add one node at a time.")
    return _each(file, "add", args.nodes, options)


def _remove(args: argparse.Namespace) -> int:
    return _each(_toml(args, f"remove {' and '.join(args.nodes)} from ha.cf and haresources"), "remove", args.nodes, [])


def _each(file: Path, verb: str, nodes: list[str], options: list[str]) -> int:
    for node in nodes:
        if code := hamgr([*global_options(file), "node", verb, node, *options]):
            return code
    return DONE


def _set_weight(args: argparse.Namespace) -> int:
    from hamgr.config.change.node_settings import with_votes

    file = _toml(args, f"set `votes = {args.votes}` in [node.{args.node}] of the hamgr.toml beside ha.cf")
    return _push(file, lambda text: with_votes(text, args.node, args.votes))


def _set_site(args: argparse.Namespace) -> int:
    from hamgr.config.change.node_settings import with_site

    file = _toml(args, f"add {args.node} to `nodes` in [site.{args.site}] of the hamgr.toml beside ha.cf")
    return _push(file, lambda text: with_site(text, args.node, args.site))


def _toml(args: argparse.Namespace, by_hand: str) -> Path:
    """The cluster's file. Only a push changes the voters safely while the cluster runs, and a push carries TOML."""
    path = configuration(args.config)
    if path.is_dir():
        raise Refused(
            f"hamgr can't change Heartbeat's files in {path} while the cluster runs. Convert them with `hamgr import "
            f"{path}` (docs/heartbeat.md), then run this command again. Or stop hamgrd on all nodes, {by_hand}, run "
            "ha_propagate, and start hamgrd again."
        )
    return path


def _push(file: Path, edit: Callable[[str], str]) -> int:
    from hamgr.cli.nodes import push_edited
    from hamgr.cli.parser import parser_for

    words = [*global_options(file), "config", "push"]
    return push_edited(parser_for(words).parse_args(words), edit)
