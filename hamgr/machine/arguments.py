"""Reads the command line of any installed command, and refuses what no command can mean."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NoReturn

_YEAR = 365 * 86400.0


def fault(words: Sequence[str]) -> str:
    """Why these words can't be meant; "" if they can.

    A script passes an empty word when its variable is not set. That never means all, or this node.
    """
    for before, word in zip(["", *words], words, strict=False):
        option, equals, value = word.partition("=")
        if not word.strip():
            where = f" after {_without_value(before)}" if before else ""
            return f"found an empty word{where}: is a variable of a script not set?"
        if option.startswith("--") and equals and not value.strip():
            return f"found {word} without a value: is a variable of a script not set?"
    return ""


def fault_of_names(args: argparse.Namespace) -> str:
    """Paths may have any bytes; names go to the daemon, and have none that are not UTF-8."""
    for value in vars(args).values():
        for word in value if isinstance(value, list) else [value]:
            if isinstance(word, str) and word.encode(errors="replace").decode() != word:
                return f"found {os.fsencode(_without_value(word))!r}, which is not UTF-8"
    return ""


def number(lowest: int, highest: int) -> Callable[[str], int]:
    """For an option that takes a number from here to there."""

    def taken(word: str) -> int:
        if not word.isdecimal() or not lowest <= int(word) <= highest:
            raise argparse.ArgumentTypeError(f"found {word!r}, allowed {lowest} to {highest}")
        return int(word)

    return taken


def seconds(word: str) -> float:
    """For an option that takes a time in seconds. A timer can't wait for "nan"."""
    if not float(word) >= 0:
        raise argparse.ArgumentTypeError(f"found {word!r}, allowed 0 seconds or more")
    return min(float(word), _YEAR)


def _without_value(word: str) -> str:
    """The value of NAME=VALUE may be a password."""
    name, equals, _value = word.partition("=")
    return f"{name}=..." if equals else name


class Parser(argparse.ArgumentParser):
    """Takes options before, between or after commands and names. It reports a mistake in one line."""

    _mixes = False
    _later: frozenset[str] = frozenset()

    def add_later_option(self, name: str, **details: Any) -> None:
        """Add an option without changing what any older command line means.

        It has no abbreviation, so those of other options stay unique. A command's own option of this name wins.
        """
        self._later |= {name}
        self.add_argument(name, **details)

    def _get_option_tuples(self, option_string: str) -> Any:
        return [one for one in super()._get_option_tuples(option_string) if one[1] not in self._later]

    def error(self, message: str) -> NoReturn:
        self.exit(2, f"{self.prog}: error: {message}; see `{self.prog} --help`\n")

    def parse_args(self, args: Any = None, namespace: Any = None) -> Any:
        found, unknown = self.parse_known_args(args, namespace)
        if unknown:
            shown = [word for word in unknown if word.startswith("-")][:1] or unknown
            self.error(f"unrecognized arguments: {' '.join(map(_without_value, shown))}")
        return found

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> Any:
        words = list(sys.argv[1:] if args is None else args)
        if commands_of(self):
            return super().parse_known_args(self._in_order(words), namespace)
        if self._mixes or _takes_a_command_line(self):
            return super().parse_known_args(words, namespace)
        self._mixes = True
        try:
            return self.parse_known_intermixed_args(words, namespace)
        finally:
            self._mixes = False

    def command_in(self, words: Sequence[str]) -> str:
        """The command that these words name; "" if they name none."""
        at = self._place_of_command(words)
        return "" if at is None else words[at]

    def _place_of_command(self, words: Sequence[str]) -> int | None:
        commands = commands_of(self)
        for at, word in enumerate(words):
            if word in commands:
                options = _options(commands[word]) | self._option_string_actions
                if _take(words[: at + 1], options)[1] == [word]:
                    return at
        return None

    def _in_order(self, words: list[str]) -> list[str]:
        """As argparse wants them: our own options, then the command, then its options."""
        at = self._place_of_command(words)
        if at is None:
            return words
        command = commands_of(self)[words[at]]
        theirs = _options(command)
        yielded = self._later & theirs.keys()
        ours = {name: one for name, one in self._option_string_actions.items() if name not in yielded}
        own, early = _take(words[:at], ours)
        movable = {name: one for name, one in self._option_string_actions.items() if name not in theirs}
        late, rest = _take(words[at + 1 :], {} if _takes_a_command_line(command) else movable)
        return [*own, *late, words[at], *early, *rest]


def commands_of(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """The sub-commands of a parser, by name."""
    return next((one.choices for one in parser._actions if isinstance(one, argparse._SubParsersAction)), {})


def _actions(parser: argparse.ArgumentParser) -> Iterator[argparse.Action]:
    """With those of its sub-commands."""
    yield from parser._actions
    for command in commands_of(parser).values():
        yield from _actions(command)


def _options(parser: argparse.ArgumentParser) -> dict[str, argparse.Action]:
    return {name: action for action in _actions(parser) for name in action.option_strings}


def _takes_a_command_line(parser: argparse.ArgumentParser) -> bool:
    return any(action.nargs == argparse.REMAINDER for action in _actions(parser))


def _take(words: Sequence[str], options: Mapping[str, argparse.Action]) -> tuple[list[str], list[str]]:
    """These options with their values, and all other words. An option that lacks its value stays with the others."""
    taken: list[str] = []
    others: list[str] = []
    at = 0
    while at < len(words) and words[at] != "--":
        name, equals, _value = words[at].partition("=")
        count = 2 if name in options and options[name].nargs != 0 and not equals else 1
        (taken if name in options and at + count <= len(words) else others).extend(words[at : at + count])
        at += count
    return taken, [*others, *words[at:]]
