"""The options of `hamgr rehearse`."""

from __future__ import annotations

import argparse
from pathlib import Path

from hamgr.cli.what_if.options import add_subject_arguments
from hamgr.machine import arguments

WORST = 10


def add_arguments(parser: argparse.ArgumentParser) -> None:
    text = "one trial each, such as 'power-off a' or 'cut a lan, cut a ha' (default: the worst of `what-if --all`)"
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=text)
    choice = parser.add_mutually_exclusive_group().add_argument
    text = f"try the N worst faults and pairs (default: {WORST})"
    choice("--worst", type=arguments.number(1, 10_000), metavar="N", help=text)
    choice("--singles", action="store_true", help="try every single fault")
    choice("--random", metavar="TIME", help="try random faults and pairs for so long, such as 10m")
    text = "(--random) try the same faults as the run that printed this seed"
    parser.add_argument("--seed", type=arguments.number(0, 10**9), metavar="N", help=text)
    text = "write report.txt, report.json, junit.xml and the daemons' logs into this new directory"
    parser.add_argument("--report", type=Path, metavar="DIR", help=text)
    text = "exit with 0 even if a group needs a human, as long as what-if has foretold that"
    parser.add_argument("--accept-foretold", action="store_true", help=text)
    text = "run these services themselves, in a throw-away copy of this machine's files; needs root; repeatable"
    parser.add_argument("--real", action="append", default=[], metavar="GROUP[/RESOURCE]", help=text)
    text = "(--real) a shell command that fills the empty shared disks, once, in the sandbox"
    parser.add_argument("--prepare", default="", metavar="COMMAND", help=text)
    parser.add_argument("--dry-run", action="store_true", help="only show the stand-ins and the faults")
    add_subject_arguments(parser)
