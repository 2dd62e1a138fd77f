"""Describes each installed command by a parser, the source of its man page and its shell completion."""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
from importlib.metadata import EntryPoint
from pathlib import Path
from typing import NoReturn
from unittest.mock import patch
from xml.etree import ElementTree

import shtab
from argparse_manpage.manpage import Manpage

from hamgr import __version__
from hamgr.cli.parser import parser_for


class _Found(BaseException):
    """Carries a parser past the command's own error handling."""


def parser_of(command: EntryPoint) -> argparse.ArgumentParser:
    if command.module.startswith("fence_agents."):
        return _from_metadata(command)
    parser = parser_for(["lab"]) if command.name == "hamgr" else _intercepted(command)
    _complete_paths(parser)
    return parser


def man_page(parser: argparse.ArgumentParser, related: list[str]) -> str:
    _drop_repeated_descriptions(parser)
    page = Manpage(parser, format="single-commands-section")
    page.section, page.source, page.manual = 8, f"hamgr {__version__}", "hamgr manual"
    page.description = " ".join(re.split(r"\.(?:\s|$)", parser.description or "")[0].split())
    others = ",\n".join(f".BR \\%{name} (8)" for name in related)
    page.add_section("see also", ">", f"{others}\n.PP\nThe manual is in /usr/share/doc/hamgr/docs.")
    title, _, body = str(page).replace("POSITIONAL ARGUMENTS", "COMMANDS").partition("\n")
    return f"{title}\n.nh\n.ad l\n{body}"  # no hyphens inside options


def _drop_repeated_descriptions(parser: argparse.ArgumentParser) -> None:
    """The page shows both the help line and the description of a subcommand. Often they are the same sentence."""
    for action in parser._actions:
        for listed in getattr(action, "_choices_actions", ()):
            command = action.choices[listed.dest]
            if (command.description or "").lower().rstrip(".") == (listed.help or "").lower():
                command.description = None
            _drop_repeated_descriptions(command)


def _intercepted(command: EntryPoint) -> argparse.ArgumentParser:
    """Start the command, and stop it when it begins to parse. So a new command needs no entry here."""

    def stop(parser: argparse.ArgumentParser, *_: object, **__: object) -> NoReturn:
        raise _Found(parser)

    try:
        with patch("argparse.ArgumentParser.parse_known_args", stop), patch("sys.argv", [command.name, "--help"]):
            command.load()()
    except _Found as found:
        return found.args[0]
    except SystemExit:
        pass
    sys.exit(f"{command.name} does not use argparse, so it can't get a man page")


def _complete_paths(parser: argparse.ArgumentParser) -> None:
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for command in action.choices.values():
                _complete_paths(command)
        elif action.metavar == "DIR" or action.dest == "directory":
            action.complete = shtab.DIRECTORY
        elif action.type is Path or action.metavar in ("FILE", "PATH") or action.dest in ("file", "device"):
            action.complete = shtab.FILE


def _from_metadata(command: EntryPoint) -> argparse.ArgumentParser:
    start = f"import sys; from {command.module} import {command.attr} as main; sys.exit(main())"
    agent = ElementTree.fromstring(subprocess.check_output([sys.executable, "-BPc", start, "-o", "metadata"]))
    description = f"{agent.get('shortdesc', '').rstrip('.')}. {agent.findtext('longdesc')}"
    parser = argparse.ArgumentParser(command.name, description=description)
    parser.epilog = (
        "Without options, the agent reads lines of NAME=VALUE from standard input."
        " The same names go into the options of a fence device in hamgr.toml."
    )
    for parameter in agent.iterfind("parameters/parameter"):
        if parameter.get("deprecated"):
            continue
        name, text = parameter.get("name", ""), _explained(parameter)
        options, _, value = parameter.find("getopt").get("mixed").partition("=")
        if not options:
            parser.epilog += f" Only there: {text}"
            continue
        allowed = agent.iterfind("actions/action") if name == "action" else parameter.iterfind("content/option")
        choices = [one.get("name") or one.get("value") for one in allowed]
        takes = {"choices": choices or None} if value else {"action": "store_true"}
        parser.add_argument(*options.split(", "), help=text.replace("%", "%%"), **takes)
    return parser


def _explained(parameter: ElementTree.Element) -> str:
    facts = [f"name: {parameter.get('name')}"]
    if default := parameter.find("content").get("default"):
        facts.append(f"default: {default}")
    if parameter.get("required") == "1":
        facts.append("required")
    return f"{parameter.findtext('shortdesc', '').rstrip('.')} ({'; '.join(facts)})."
