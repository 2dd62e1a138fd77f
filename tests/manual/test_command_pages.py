"""docs/commands.md says what the parser takes; its blocks and those of docs/changing.md run."""

from __future__ import annotations

import argparse
import re

import pytest

from hamgr.cli.parser import parser_for
from hamgr.machine.arguments import commands_of
from manual.machines import Machines
from manual.office import FILE, settle
from manual.pages import Page
from manual.reader import Reader

COMMANDS = commands_of(parser_for(["lab"]))
OPTION = r"--[a-z][a-z-]*"


def options_of(parser: argparse.ArgumentParser) -> set[str]:
    own = set(re.findall(OPTION, " ".join(parser._option_string_actions))) - {"--help", "--json"}
    return own.union(*map(options_of, commands_of(parser).values()))


def synopses(page: str, start: str) -> str:
    return "\n".join(cell for cell in Page(page).cells() if f"{cell} ".startswith(start))


def test_the_tables_have_exactly_the_commands() -> None:
    assert set(re.findall(r"hamgr (\S+)", synopses("docs/commands.md", "hamgr "))) == set(COMMANDS)


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - {"lab"}))
def test_a_synopsis_has_all_verbs_and_exactly_the_options(name: str) -> None:
    text, parser = synopses("docs/commands.md", f"hamgr {name} "), COMMANDS[name]
    assert set(re.findall(OPTION, text)) == options_of(parser)
    verbs = {verb for action in parser._actions if not action.option_strings for verb in action.choices or ()}
    assert verbs <= set(re.findall(r"[\w-]+", text))


def test_the_lab_page_has_exactly_its_commands_and_options() -> None:
    text = synopses("docs/lab.md", "hamgr lab ") + "\n" + synopses("docs/lab.md", "--")
    assert set(re.findall(r"hamgr lab (\S+)", text)) == set(commands_of(COMMANDS["lab"]))
    assert {"--dir", *re.findall(OPTION, text)} == options_of(COMMANDS["lab"])


@pytest.mark.manual("docs/commands.md")
def test_the_first_commands_answer(office: Machines, page: Reader) -> None:
    assert '"target": "a"' in page.run(office)
    assert "can't write the output" in office["a"].run("hamgr watch --past 1 >/dev/full", code=1)


@pytest.mark.manual("docs/changing.md")
def test_an_edit_is_pushed_and_undone(office: Machines, page: Reader) -> None:
    before = office["a"].read(FILE)
    page.run(office, "Push a change")
    assert "initdead" in office["b"].read(FILE)
    settle(office)
    page.run(office, "Undo a push")
    assert [node.read(FILE) for node in office.nodes] == [before, before]
    settle(office)
    assert "refused" in page.run(office, fails={"hamgr config withdraw": 1})


@pytest.mark.manual("docs/maintenance.md")
def test_each_maintenance_begins_and_ends(office: Machines, page: Reader) -> None:
    settle(office, arbiter=True)
    assert "web  started on a, in maintenance" in page.run(office, "One group")
    settle(office)
    assert "leaves web alone" in page.run(office, "One node")
    settle(office)
    page.run(office, "The whole cluster")
    settle(office)
    assert "--yes" in office["a"].run("hamgr maintenance on --network </dev/null", code=2)
    office["a"].run("hamgr maintenance on --node ''", code=2)
    told = page.step(office, "The network", answers=[("Type the cluster's name", "office")])
    assert "may still run its groups" in told
    assert "office: MAINTENANCE of the network" in office["b"].run("hamgr status || true")
    page.step(office, "The network")
    settle(office)
