"""`hamgr config push`: bring a configuration to all nodes, and wait until they run it; or take that back."""

from __future__ import annotations

import argparse
import contextlib
import json
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

from hamgr.cli.changed_lines import changed_lines
from hamgr.cli.invocation import (
    DONE,
    FAILED,
    USAGE,
    WrongUsage,
    client_for,
    config_path,
    tell_outcome,
    tell_refusal,
)
from hamgr.client import Client, NotAnswering, OutcomeUnknown, Refused
from hamgr.config import toml_text
from hamgr.config.problems import ConfigError
from hamgr.machine.files import create_file
from hamgr.machine.text import read_bytes
from hamgr.machine.words import GONE
from hamgr.v1 import admin_pb2 as pb

if TYPE_CHECKING:
    from hamgr.core.status import Status

STAGE_TIMEOUT = 600.0
"""Seconds: 64 KiB over a line of 9,600 baud."""

SWITCH_TIMEOUT = 120.0
POLL = 0.2
"""Seconds between two looks at the status."""


def config(args: argparse.Namespace) -> int:
    if args.verb == "withdraw":
        return _withdraw(args)
    if args.verb == "undo":
        return _undo_remotely(args) if args.remote else _undo(args)
    if args.file is None and (args.remote or args.verb == "pull"):
        raise WrongUsage(f"name the file: config {args.verb} FILE")
    if args.verb == "pull":
        return _pull(args)
    file: Path = args.file or config_path(args)
    try:
        text = read_bytes(file, toml_text.MOST_BYTES)
    except OSError as error:
        print(f"hamgr config: {file}: {error.strerror}", file=sys.stderr)
        return USAGE
    return push(args, text, foretells=True)


def _undo(args: argparse.Namespace) -> int:
    """Push the configuration that ran before. It passes the same checks as any other."""
    from hamgr.config.change.switch_config import previous_of

    file: Path = args.file or config_path(args)
    previous = previous_of(file)
    if not previous.exists():
        return tell_refusal(args, f"there is no push to undo: {previous} does not exist", "config undo")
    now, before = (read_bytes(one, toml_text.MOST_BYTES) for one in (file, previous))
    if not is_running(args, now):
        text = f"{file} has changes that were not pushed. To go back anyway, run: hamgr config push {previous}"
        return tell_refusal(args, text, "config undo")
    return _go_back(args, file, now, before)


def _undo_remotely(args: argparse.Namespace) -> int:
    if args.file:
        raise WrongUsage("with --cluster, `undo` takes no file")
    found = running(args)
    if not found.previous:
        return tell_refusal(args, "there is no push to undo: the node has no previous file", "config undo")
    return _go_back(args, Path(found.path), found.text, found.previous)


def _go_back(args: argparse.Namespace, file: Path, now: bytes, before: bytes) -> int:
    if not args.json:
        with contextlib.suppress(ValueError, ConfigError):  # the push says what is wrong with the text
            print(changed_lines(toml_text.text_of(now, file), toml_text.text_of(before, file), str(file)))
    return push(args, before)


def running(args: argparse.Namespace) -> pb.ConfigText:
    with client_for(args) as client:
        found: pb.ConfigText = client.read("GetConfig", pb.ConfigRequest())
    if not found.text:
        raise Refused("this cluster runs from Heartbeat's files: edit them on the nodes")
    return found


def _pull(args: argparse.Namespace) -> int:
    """The text may hold passwords, so it goes into a private file and not to the screen."""
    if args.check:
        raise WrongUsage("`pull` takes no --check")

    def pull() -> str:
        found = running(args)
        create_file(args.file, found.text)
        return f"{args.file} has the running configuration ({found.digest})"

    return tell_outcome(args, pull, "config pull")


def is_running(args: argparse.Namespace, text: bytes) -> bool:
    """Whether this node's hamgrd runs exactly this text."""
    from hamgr.config.toml import digest

    with client_for(args) as client:
        status = client.status()
    return any(node.name == status.node and node.config == digest(text) for node in status.nodes)


def _withdraw(args: argparse.Namespace) -> int:
    with client_for(args) as client:
        request = pb.WithdrawConfigRequest()
        return tell_outcome(args, lambda: client.request("WithdrawConfig", request), "config withdraw")


def push(args: argparse.Namespace, text: bytes, leaving: str = "", foretells: bool = False) -> int:
    """Have it checked on all nodes, then switched to; said on the way. leaving: a node that the text removes.
    foretells: show what faults would do with it."""
    with client_for(args) as cluster:
        node = cluster.apart_from(leaving)  # only the node that staged the text can switch to it
        try:
            staged = node.change("StageConfig", pb.StageConfigRequest(text=text, check_only=args.check), STAGE_TIMEOUT)
        except OutcomeUnknown:
            raise NotAnswering("hamgrd stopped answering during the check; nothing is changed") from None
        good = bool(staged.digest) and not any(verdict.problems for verdict in staged.verdicts)
        if not args.json:
            _show(staged.verdicts)
        if good and foretells and not _is_wanted(args, cluster, text):
            return _end(args, False, "not confirmed, nothing is changed", staged)
        if not good or args.check:
            return _end(args, good, "every node would take it" if good else "nothing is changed", staged)
        return _end(args, *_switch(cluster, node, staged.digest), staged)


def _is_wanted(args: argparse.Namespace, cluster: Client, text: bytes) -> bool:
    """Only a human at a terminal is asked, and only if some fault gets worse. A script's push simulates nothing."""
    is_human = sys.stdin is not None and sys.stdin.isatty() and sys.stdout.isatty()
    if args.json or args.no_what_if or not (is_human or args.check):
        return True
    try:
        from hamgr.cli.what_if.pushing import gets_worse

        is_worse = gets_worse(cluster, text, with_pairs=is_human)
    except Exception as error:  # whatever it is, the push may be what mends the cluster
        why = str(error).strip().rpartition("\n")[2]
        print(f"hamgr config: warning: what-if can't tell what the change does: {why}", file=sys.stderr)
        return True
    if not is_worse or args.check or args.yes:
        return True
    print("Push it anyway? [y/N] ", end="", flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _switch(cluster: Client, node: Client, digest: str) -> tuple[bool, str]:
    """Ask for it, and wait: the daemon that was asked starts anew itself, so the answer is what the status says."""
    try:
        answered, said = True, node.request("SwitchConfig", pb.SwitchConfigRequest(digest=digest), SWITCH_TIMEOUT)
    except (Refused, NotAnswering, OutcomeUnknown) as error:
        answered, said = False, str(error)
    until = time.monotonic() + SWITCH_TIMEOUT
    status: Status | None = None
    while time.monotonic() < until:
        try:
            status = cluster.status()
        except NotAnswering:
            time.sleep(POLL)
            continue
        if _everywhere(status, digest):
            return True, f"every node runs it ({digest})"
        if not status.pushing and not answered and status.coordinator:
            return False, said
        time.sleep(POLL)
    waits = "; ".join(status.waits) if status is not None else "hamgrd does not answer: look into its log"
    return False, f"not every node runs it yet: {waits}"


def _everywhere(status: Status, digest: str) -> bool:
    """Every node that is not known to be gone runs it, and all is decided again."""
    return (
        not status.pushing
        and status.coordinator != ""
        and all(node.config == digest for node in status.nodes if node.state not in (*GONE, "unseen"))
    )


def _show(verdicts: Iterable[pb.ConfigVerdictOfNode]) -> None:
    for verdict in verdicts:
        if not verdict.problems:
            print(f"{verdict.node}: ok" + "".join(f"; {note}" for note in verdict.notes), flush=True)
        for problem in verdict.problems:
            print(f"{verdict.node}: {problem}", file=sys.stderr)
        for warning in verdict.warnings:
            print(f"{verdict.node}: warning: {warning}", file=sys.stderr)


def _end(args: argparse.Namespace, done: bool, text: str, staged: pb.StageConfigReply) -> int:
    if args.json:
        nodes = {
            v.node: {"problems": list(v.problems), "notes": list(v.notes), "warnings": list(v.warnings)}
            for v in staged.verdicts
        }
        print(json.dumps({"done": done, "text": text, "digest": staged.digest, "nodes": nodes}))
    if not done:
        print(f"hamgr {args.command}: refused: {text}", file=sys.stderr)
    elif not args.json:
        print(text)
    # Nothing but the file is wrong when it can't even be read.
    return DONE if done else (FAILED if staged.digest else USAGE)
