"""Imports one keepalived.conf for each node, and asks for what these files can't say."""

from __future__ import annotations

import argparse
import copy
import os
import pwd
import sys
from contextlib import redirect_stdout
from pathlib import Path

from hamgr.cli.importing import fencing
from hamgr.cli.importing.answers import LATER, Answers
from hamgr.cli.setup.errors import WrongUsage
from hamgr.cli.setup.plan import KEY
from hamgr.config.addresses import check_name, check_node_name
from hamgr.config.keepalived import build
from hamgr.config.keepalived.nodes import read_nodes
from hamgr.config.keepalived.reading import Question, Reading
from hamgr.config.keepalived.scripts import DEFAULT_USER
from hamgr.config.linuxha.draft import nowhere
from hamgr.config.linuxha.toml_out import text_of
from hamgr.config.model import DEFAULT_CONFIG
from hamgr.config.table import MARK
from hamgr.links.keyfile import new_key_file, read_keys
from hamgr.machine.files import create_file
from hamgr.resources.kinds import RESOURCE_KINDS


def convert(args: argparse.Namespace) -> tuple[str, list[str]]:
    """The text of hamgr.toml, and the remarks on it. Raises ConfigError and WrongUsage."""
    answers = Answers(args)
    key_file = (args.key_file or DEFAULT_CONFIG.with_name(KEY)).absolute()
    with redirect_stdout(sys.stderr):  # the questions must not end up in `> hamgr.toml`
        files = _files(args, answers)
        reading = _read(files, answers, key_file, args.output or Path(DEFAULT_CONFIG.name))
    remarks = [str(note) for note in reading.notes]
    remarks += [
        f"hamgr import: warning: a value of {name} fits no question, and is not used" for name in answers.unused()
    ]
    if args.key_file is None:
        remarks.append(f"Every node needs the same {key_file}. --key-file creates it.")
    elif key_file.exists():
        read_keys(key_file)
    else:
        create_file(key_file, new_key_file())
    remarks += [f"{mark.file}: {mark.key}: {MARK}: {mark.text}" for mark in reading.marks]
    if reading.marks:
        remarks.append(
            f"hamgr refuses the new file until you settle and delete its {MARK} lines ({len(reading.marks)})."
        )
    sources = " ".join(f"{node}={file}" for node, file in files.items() if file)
    return text_of(reading, sources), remarks


def _read(files: dict[str, Path | None], answers: Answers, key_file: Path, output: Path) -> Reading:
    user = answers.option(Question("User of the scripts", "--script-user", check_node_name))
    reading = Reading(script_user=user or _default_user())
    cluster = reading.tables["cluster"] = {"name": "cluster", "key_file": str(key_file)}
    nodes = read_nodes(reading, files)

    # A run without questions comes first, so that nobody answers them for files with mistakes.
    trial = copy.deepcopy(reading)
    build.convert(trial, nodes)
    build.check(trial, RESOURCE_KINDS)

    answers.dialogue.explain(f"Press Enter to accept the [default]. With {LATER}, the new file gets a {MARK} line.")
    if name := answers.ask(Question("Name of the cluster", "--cluster", check_name)):
        cluster["name"] = name
    else:
        reading.mark(nowhere(output, "cluster"), "choose the `name` of the cluster (--cluster)")
    reading.ask = answers.ask
    build.convert(reading, nodes)
    fencing.ask(reading, answers, nowhere(output, "fencing"))
    build.check(reading, RESOURCE_KINDS)
    return reading


def _files(args: argparse.Namespace, answers: Answers) -> dict[str, Path | None]:
    words = [str(source) for source in args.sources]
    if len(words) == 1:
        if not answers.dialogue.interactive:
            raise WrongUsage(f"name the other node too, if possible with its file: hamgr import {words[0]} NODE[=FILE]")
        words += answers.dialogue.ask("Host names of the other nodes", "NODE", None).replace(",", " ").split()
    files: dict[str, Path | None] = {}
    for name, sign, file in (word.partition("=") for word in words):
        if (sign and not file) or (not sign and name.endswith(".conf")):
            raise WrongUsage(f"found {name + sign!r}, allowed NODE=FILE, or NODE for a node without a file")
        if allowed := check_node_name(name) or ("each node once" if name in files else ""):
            raise WrongUsage(f"found the node {name!r}, allowed {allowed}")
        path = Path(os.path.expanduser(file))
        files[name] = path = path / "keepalived.conf" if os.path.isdir(path) else path
        if not file:
            files[name] = None
        elif args.output and os.path.realpath(args.output) == os.path.realpath(path):
            raise WrongUsage(f"--output: {args.output} is the file of {name}")
    return files


def _default_user() -> str:
    """keepalived uses this user if it exists."""
    try:
        return pwd.getpwnam(DEFAULT_USER).pw_name
    except KeyError:
        return ""
