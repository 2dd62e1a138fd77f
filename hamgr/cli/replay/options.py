"""The arguments of `hamgr replay`."""

from __future__ import annotations

import argparse
from pathlib import Path


def add_arguments(parser: argparse.ArgumentParser) -> None:
    text = "a file from --save, or a node's state directory (default: this node's own recording)"
    parser.add_argument("file", nargs="?", type=Path, metavar="FILE", help=text)
    text = 'an age such as 2h or 7d, or a time such as 03:14, yesterday or "2026-03-01 14:30"'
    parser.add_argument("--since", default="", metavar="TIME", help=text)
    parser.add_argument("--until", default="", metavar="TIME", help="like --since, for the end")
    what = parser.add_mutually_exclusive_group().add_argument
    what("--all", action="store_true", help="also replay the idle hours, in which nothing was decided")
    what("--steps", action="store_true", help="show every event with its effects, not only the decisions")
    text = "replay nothing, but write the recording into a new file for a bug report, without secrets"
    what("--save", type=Path, metavar="NEW", help=text)
