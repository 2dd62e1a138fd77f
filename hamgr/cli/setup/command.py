"""`hamgr setup`: chooses the task, and turns a failure into a message and an exit code."""

from __future__ import annotations

import argparse
import os
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from hamgr.cli.invocation import DONE, FAILED, USAGE, config_path
from hamgr.cli.setup import channel, founding, growing, inviting, joining
from hamgr.cli.setup.dialogue import Dialogue
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.options import OF_A_CLUSTER, OF_A_NODE, given
from hamgr.cli.setup.progress import progress_in
from hamgr.config.change.edit import EditError
from hamgr.config.model import DEFAULT_CONFIG
from hamgr.links.token import TokenError
from hamgr.machine.text import read_input
from hamgr.state.store import StoreError

_USELESS_WITH = {
    "add": OF_A_CLUSTER,
    "replace": (*OF_A_CLUSTER, *OF_A_NODE),
    "join": (*OF_A_CLUSTER, *OF_A_NODE, "arbiter", "token_file", "tls_dir"),
}


def setup(args: argparse.Namespace) -> int:
    try:
        _check_options(args)
        _run(args)
    except (Failed, StoreError, TokenError, EditError) as error:
        print(f"hamgr setup: {error}", file=sys.stderr)
        return USAGE if isinstance(error, (WrongUsage, TokenError)) else FAILED
    return DONE


def _check_options(args: argparse.Namespace) -> None:
    if config_path(args) != DEFAULT_CONFIG:
        raise WrongUsage(f"setup works only with {DEFAULT_CONFIG}. For Heartbeat's files, run `hamgr import` first")
    for task, names in _USELESS_WITH.items():
        if getattr(args, task) == "":  # a script's unset variable must not create a new cluster
            raise WrongUsage(f"--{task} has an empty value")
        if getattr(args, task) and (useless := given(args, *names)):
            raise WrongUsage(f"{useless[0]} can't be used with --{task}")
    file = args.token_file
    # Setup replaces this file and deletes it at the end.
    if file and os.path.lexists(file) and (file.is_symlink() or not file.is_file() or file.stat().st_size):
        raise WrongUsage(f"--token-file: {file} exists already")
    inviting.validity(args)


def _run(args: argparse.Namespace) -> None:
    token = channel.read_token(read_input() if args.join == "-" else args.join) if args.join else None
    if os.geteuid() != 0:
        raise Failed("run this command as root")
    with _process_settings(), progress_in(DEFAULT_CONFIG.parent) as progress:
        dialogue = Dialogue(args.yes, progress.answers)
        if token:
            joining.join(token, dialogue, progress)
        elif args.add:
            growing.add(args, dialogue, progress)
        elif args.replace:
            growing.replace_node(args)
        else:
            founding.found(args, dialogue, progress)


@contextmanager
def _process_settings() -> Iterator[None]:
    """A lost ssh session cleans up as Ctrl-C does. The arbiter's user can enter the directory that setup creates."""
    numbers = [one for one in (signal.SIGHUP, signal.SIGTERM) if signal.getsignal(one) is signal.SIG_DFL]
    for number in numbers:
        signal.signal(number, signal.default_int_handler)
    umask = os.umask(0o022)
    try:
        yield
    finally:
        os.umask(umask)
        for number in numbers:
            signal.signal(number, signal.SIG_DFL)
