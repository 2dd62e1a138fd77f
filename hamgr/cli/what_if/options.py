"""The options of `hamgr what-if`. `hamgr rehearse` shares those that say which cluster is meant."""

from __future__ import annotations

import argparse
from pathlib import Path


def add_arguments(parser: argparse.ArgumentParser) -> None:
    text = "such as `power-off a`, or several with commas between them; without any, it lists the faults"
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=text)
    parser.add_argument("--all", action="store_true", help="try every single fault and every pair, and print a table")
    parser.add_argument("--singles", action="store_true", help="like --all, without the pairs")
    add_subject_arguments(parser)


def add_subject_arguments(parser: argparse.ArgumentParser) -> None:
    """What `hamgr.cli.what_if.subject.subject_of` reads."""
    text = "a hamgr.toml, or a directory with Heartbeat's files (default: what the cluster runs)"
    parser.add_argument("--file", type=Path, metavar="FILE", help=text)
    text = "ask no running cluster: begin with all nodes well, and with no measured times"
    parser.add_argument("--offline", action="store_true", help=text)
    for option, what, text in (
        ("--start-time", "GROUP", "how long a group needs to start, such as db=40s"),
        ("--stop-time", "GROUP", "how long a group needs to stop"),
        ("--fence-time", "DEVICE", "how long a fence device needs"),
    ):
        text += "; without a name, all of them (default: as measured, or else assumed)"
        parser.add_argument(option, action="append", default=[], metavar=f"[{what}=]TIME", help=text)
    parser.add_argument("--boot-time", metavar="TIME", help="how long a node needs after a reset (default: 2min)")
