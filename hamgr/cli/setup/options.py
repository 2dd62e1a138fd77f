"""The options of `hamgr setup`. Every question has one."""

from __future__ import annotations

import argparse
from pathlib import Path

from hamgr.machine.arguments import number

PORT = 5415

OF_A_NODE = ("node", "fence", "fence_address", "fence_option")
OF_A_CLUSTER = ("cluster", "address", "service", "group", "deadtime", "fence_user", "fence_password_file")
"""With those of a node, these options describe a new hamgr.toml."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    task = parser.add_mutually_exclusive_group().add_argument
    task("--join", metavar="TOKEN", help="join with the token that setup printed; - reads it from standard input")
    task("--add", metavar="NODE", help="on a running node: invite a new node")
    task("--replace", metavar="NODE", help="on a running node: invite a new machine in place of a dead one")
    option = parser.add_argument
    option("--yes", action="store_true", help="ask nothing: use the defaults, and stop and disable the services")
    option("--port", type=number(1, 65535), default=PORT, help=f"the TCP port on which setup waits ({PORT})")
    option("--valid", default="1h", metavar="TIME", help="how long setup waits, and the token is valid (1h)")
    option("--token-file", type=Path, metavar="FILE", help="write the token to this file, and do not print it")
    option("--tls-dir", type=Path, metavar="DIR", help="with [tls] or [admin]: has NODE.pem and NODE.key")

    answer = parser.add_argument_group("answers to the questions").add_argument
    answer("--cluster", metavar="NAME", help="the name of the cluster (cluster)")
    answer("--node", action="append", metavar="NODE=IP[,IP]", help="a node, with its address on each network")
    answer("--address", metavar="IP[/PREFIX]", help="the shared address, or none")
    answer("--service", action="append", metavar="UNIT", help="a systemd unit that moves with the address")
    answer("--group", metavar="NAME", help="the name of the group of address and services (web, or main)")
    answer("--deadtime", metavar="TIME", help="a node that is silent for this long is dead (3s)")
    answer("--fence", metavar="ipmi|manual|AGENT", help="how nodes are switched off (ipmi)")
    answer("--fence-address", action="append", metavar="NODE=IP", help="the address of a node's fence device")
    answer("--fence-user", action="append", metavar="[NODE=]NAME", help="the user of the fence devices")
    answer("--fence-password-file", action="append", metavar="[NODE=]FILE", help="has the password of that user")
    answer("--fence-option", action="append", metavar="[NODE:]NAME=VALUE", help="another option of the fence agent")
    answer("--arbiter", metavar="IP|TOKEN|none", help="the arbiter's host, or a token of `hamgr-arbiter enroll` (none)")


def given(args: argparse.Namespace, *names: str) -> list[str]:
    """Those of these options that the command line has."""
    return [f"--{name.replace('_', '-')}" for name in names if getattr(args, name)]
