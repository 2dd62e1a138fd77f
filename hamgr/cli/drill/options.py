"""The command line of `hamgr drill`."""

from __future__ import annotations

import argparse

from hamgr.config.proofs import FENCE, HANDOVER, LINKS, PROOFS

_SPELLINGS = {"hand-over": HANDOVER, "fences": FENCE, "fencing": FENCE, "link": LINKS}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    text = "run the proofs now, and wait for their results (default: show the calendar)"
    parser.add_argument("verb", nargs="?", choices=("run",), help=text)
    text = f"{', '.join(PROOFS)} (default: all but {HANDOVER}, which interrupts services)"
    parser.add_argument("proofs", nargs="*", type=_proof, metavar="PROOF", help=text)
    text = "only this group; can be given several times (default: all groups)"
    parser.add_argument("--group", dest="groups", action="append", default=[], metavar="GROUP", help=text)
    parser.add_argument("--yes", action="store_true", help="hand the groups over without asking")


def _proof(word: str) -> str:
    proof = _SPELLINGS.get(word.lower(), word.lower())
    if proof not in PROOFS:
        raise argparse.ArgumentTypeError(f"found {word[:60]!r}, allowed {', '.join(PROOFS)}")
    return proof
