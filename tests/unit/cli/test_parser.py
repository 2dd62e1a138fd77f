"""The parser names each command's function as a text, which no type checker follows."""

from __future__ import annotations

import argparse
import pkgutil
from collections.abc import Iterator

from hamgr.cli.parser import parser_for


def functions(parser: argparse.ArgumentParser) -> Iterator[str]:
    if named := parser.get_default("hamgr_command"):
        yield named
    for action in parser._actions:
        if action.nargs == argparse.PARSER:
            for command in action.choices.values():
                yield from functions(command)


def test_each_command_names_a_function_that_exists() -> None:
    named = list(functions(parser_for([])))
    assert "hamgr.cli.resource:check" in named
    assert all(callable(pkgutil.resolve_name(name)) for name in named)
