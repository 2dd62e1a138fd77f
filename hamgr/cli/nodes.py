"""`hamgr node add` and `hamgr node remove`: change the configuration by one node, show the change, and push it."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable
from pathlib import Path

from hamgr.cli.changed_lines import changed_lines
from hamgr.cli.config import is_running, push, running
from hamgr.cli.invocation import DONE, FAILED, USAGE, config_path
from hamgr.config import toml_text
from hamgr.config.change.edit import EditError, NewNode, with_node, without_node
from hamgr.config.problems import ConfigError


def node(args: argparse.Namespace) -> int:
    code = push_edited(args, lambda text: _edited(args, text), args.name)
    if code == DONE and not args.check and not args.json:
        _say_what_is_next(args, "hamgr.toml" if args.remote else str(config_path(args)))
    return code


def _edited(args: argparse.Namespace, text: str) -> str:
    if args.verb == "remove":
        return without_node(text, args.name)
    addresses, interfaces = _pairs(args.address, "--address"), _pairs(args.interface, "--interface")
    options = _pairs(args.fence_option, "--fence-option")
    return with_node(text, NewNode(args.name, addresses, interfaces, args.fence, options))


def push_edited(args: argparse.Namespace, edit: Callable[[str], str], subject: str = "") -> int:
    """Edit the text that hamgrd runs, show the change, and push it. subject: the node that comes or goes."""
    remote = running(args) if args.remote else None
    file = Path(remote.path) if remote else config_path(args)
    try:
        old = remote.text if remote else toml_text.read(file)
        text = toml_text.text_of(old, file)
        new = edit(text)
    except ConfigError as error:
        print(f"hamgr node: {error}", file=sys.stderr)
        return USAGE
    except (EditError, ValueError) as error:
        print(f"hamgr node: {file}: {error}", file=sys.stderr)
        return USAGE
    if not remote and not is_running(args, old):
        why = "is not what hamgrd runs: push it first (hamgr config push), or take your edits back"
        print(f"hamgr node: refused: {file} {why}", file=sys.stderr)
        return FAILED
    if not args.json:
        print(changed_lines(text, new, str(file)))
    return push(args, new.encode(), subject)


def _pairs(words: list[str], option: str) -> dict[str, str]:
    found = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not (name and equals and value):
            shown = "another form" if option == "--fence-option" else repr(word)  # it may be a password
            raise ValueError(f"{option}: found {shown}, allowed NAME=VALUE")
        found[name] = value
    return found


def _say_what_is_next(args: argparse.Namespace, file: str) -> None:
    if args.verb == "remove":
        print(
            f"{args.name} is removed. Its hamgrd exits; do not start it again. If the"
            " machine comes back from repair, run: hamgr node add"
        )
        return
    here = "on a node" if args.remote else "here"
    print(
        f"{args.name} is added. To set its machine up, run `hamgr setup --replace {args.name}` {here}. Or by hand:\n"
        f"  1. Copy {file}, the key file and all password files to {args.name}. Keep their modes.\n"
        f"  2. Run `hamgr check {file} --node {args.name}` there, and fix what it reports.\n"
        "  3. Start hamgrd there. Do not run `hamgr init`: the node learns from the others before it votes."
    )
