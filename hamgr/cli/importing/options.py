"""The options of `hamgr import`. Every question has one."""

from __future__ import annotations

import argparse
from pathlib import Path

ANSWERS = {
    "--cluster": ("NAME", "the name of the cluster"),
    "--fence": ("ipmi|watchdog|manual|AGENT", "how a lost node is switched off"),
    "--fence-address": ("NODE=IP", "the address of a node's fence device"),
    "--fence-user": ("[NODE=]NAME", "the user of the fence devices"),
    "--fence-password-file": ("[NODE=]FILE", "the file on the nodes with that user's password"),
    "--fence-option": ("[NODE:]NAME=VALUE", "another option of the fence agent"),
    "--fence-timeout": ("TIME", "the time limit of the fence agent, or of the watchdog"),
    "--fence-action": ("off|reboot", "whether a fenced node stays off (off)"),
    "--arbiter": ("IP|none", "the arbiter's host; two nodes with watchdogs need one"),
    "--order": ("[GROUP=]NODE,NODE", "the nodes, best first, where the priorities do not decide"),
    "--address": ("NODE=IP", "a node's own address, where the files lack it"),
    "--check": ("NAME=COMMAND", "replaces a check script that can't stay as it is"),
    "--script-user": ("USER", "runs the scripts for which the files name no user"),
    "--mail-from": ("ADDRESS", "replaces a sender without a domain"),
    "--mail-to": ("ADDRESS", "replaces a recipient without a domain"),
    "--on-loopback": ("yes|no", "with LVS: whether the nodes have the shared address on lo"),
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    option = parser.add_argument
    about = "the directory of ha.cf (default: /etc/ha.d), or each node's host name and keepalived.conf"
    option("sources", type=Path, nargs="*", metavar="DIR|NODE=FILE", help=about)
    option("-o", "--output", type=Path, metavar="FILE", help="write a new file instead of printing")
    option("--key-file", type=Path, metavar="FILE", help="create this key file (for Heartbeat, from authkeys)")
    option("--force", action="store_true", help="overwrite the output file")
    option("--node", default="", help="for Heartbeat: this node's name (default: the host name)")
    answer = parser.add_argument_group("answers to the questions about keepalived").add_argument
    answer("--yes", action="store_true", help="ask nothing, and mark each open question with TODO")
    for name, (value, text) in ANSWERS.items():
        answer(name, action="append", metavar=value, help=text)


def answers(args: argparse.Namespace) -> dict[str, list[str]]:
    """Option -> its values, for those that the command line has."""
    return {name: words for name in ANSWERS if (words := getattr(args, name[2:].replace("-", "_")))}
