"""The words of a command line, before any command gets them: what no command can mean is refused here."""

from __future__ import annotations

import argparse
import os
from collections.abc import Callable, Sequence
from typing import Any


def fault(words: Sequence[str]) -> str:
    """Why these words can't be meant; "" if they can.

    An empty one is what a script says whose variable is not set. It never stands for all, or for this node.
    """
    for before, word in zip(["", *words], words, strict=False):
        option, equals, value = word.partition("=")
        if not word.strip():
            where = f" after {before}" if before else ""
            return f"found an empty word{where}: is a variable of a script not set?"
        if option.startswith("--") and equals and not value.strip():
            return f"found {word} without a value: is a variable of a script not set?"
    return ""


def fault_of_names(args: argparse.Namespace) -> str:
    """Paths may have any bytes; names go to the daemon, and have none that are not UTF-8."""
    for value in vars(args).values():
        for word in value if isinstance(value, list) else [value]:
            if isinstance(word, str) and word.encode(errors="replace").decode() != word:
                return f"found {os.fsencode(word)!r}, which is not UTF-8"
    return ""


def number(lowest: int, highest: int) -> Callable[[str], int]:
    """For an option that takes a number from here to there."""

    def taken(word: str) -> int:
        if not word.isdecimal() or not lowest <= int(word) <= highest:
            raise argparse.ArgumentTypeError(f"found {word!r}, allowed {lowest} to {highest}")
        return int(word)

    return taken


class Command(argparse.ArgumentParser):
    """The words of one command, with its options before, between or after them."""

    _mixes = False

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        subcommands = any(action.nargs in (argparse.PARSER, argparse.REMAINDER) for action in self._actions)
        if self._mixes or subcommands:
            return super().parse_known_args(args, namespace)
        self._mixes = True
        try:
            return self.parse_known_intermixed_args(args, namespace)
        finally:
            self._mixes = False
