"""The parser names each command's function as a text, which no type checker follows."""

from __future__ import annotations

import argparse
import pkgutil
from collections.abc import Iterator

import pytest

from hamgr.cli.parser import parser_for
from hamgr.machine.arguments import commands_of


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


@pytest.mark.parametrize(
    ("typed", "usual"),
    [
        ("status --socket s", "--socket s status"),
        ("--json status --config=status", "--config status status --json"),
        ("--node status takeover --ha-dir d web", "--ha-dir d takeover web --node status"),
        (
            "--yes resource --node a check web --config f --json ip",
            "--config f resource check web ip --yes --node a --json",
        ),
        ("lab --dir d heal a ha", "lab heal a ha --dir d"),
    ],
)
def test_an_option_means_the_same_in_any_place(typed: str, usual: str) -> None:
    parser = parser_for(["lab"])
    assert parser.parse_args(typed.split()) == parser.parse_args(usual.split())


def test_a_command_for_the_lab_keeps_its_options() -> None:
    args = parser_for(["lab"]).parse_args(["lab", "exec", "a", "hamgr", "--config", "f", "status"])
    assert (args.config, args.words) == (None, ["hamgr", "--config", "f", "status"])


def test_a_mistyped_option_is_one_line_without_its_value(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        parser_for([]).parse_args(["node", "add", "c", "--fence-optoin", "password=secret"])
    assert capsys.readouterr().err == "hamgr: error: unrecognized arguments: --fence-optoin; see `hamgr --help`\n"


def test_each_argument_has_a_help_text() -> None:
    parsers = [parser_for(["lab"])]
    while parsers:
        parser = parsers.pop()
        parsers += commands_of(parser).values()
        assert parser.format_help()
        assert [one.dest for one in parser._actions if not one.help and one.nargs != argparse.PARSER] == [], parser.prog


def test_only_the_command_lab_loads_the_lab() -> None:
    assert commands_of(commands_of(parser_for(["lab", "status"]))["lab"])
    assert not commands_of(commands_of(parser_for(["--cluster", "lab", "status"]))["lab"])
