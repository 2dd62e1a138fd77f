"""Brings the commands that change a node without hamgrd into the audit record: each leaves a note on the disk."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Callable

from hamgr.cli.invocation import DONE, USAGE


def _words(args: argparse.Namespace) -> list[str]:
    """What the command changes; empty if it changes nothing, or only through hamgrd. Never a token or a password."""
    verb = getattr(args, "verb", "")
    match args.command, verb:
        case ("init" | "adopt" | "setup" | "install-units", _) | (
            "changeover",
            "prepare" | "retire" | "finish" | "back",
        ):
            return [args.command, verb]
        case "join", _ if not args.show:
            return ["join", "--renew" * args.renew]
        case "key", "new" | "activate" | "retire":
            return ["key", verb, *(word for word in args.words if "/" in word or (word.isdigit() and len(word) < 4))]
        case "disk", "init" | "clear":
            return ["disk", verb, args.device, args.node]
        case "resource", "check":
            return ["resource", verb, args.group, args.resource]
        case _:
            return []


def run_noted(command: Callable[[argparse.Namespace], int], args: argparse.Namespace) -> int:
    words = _words(args)
    if not words:
        return command(args)
    began = time.time()
    result, text = "failed", "the command ended with an error"
    code = None
    try:
        code = command(args)
        result, text = ("done", "") if code == DONE else ("failed", f"exit code {code}")
        return code
    except KeyboardInterrupt:
        result, text = "unknown", "the command was interrupted"
        raise
    finally:
        if code != USAGE:
            _leave_note(args, " ".join([*words, "--force" * getattr(args, "force", False)]), began, result, text)


def _leave_note(args: argparse.Namespace, what: str, began: float, result: str, text: str) -> None:
    from hamgr.cli.node_places import used_state_dir

    if (state_dir := used_state_dir(args)) is None:
        return
    from hamgr.admin.audit.entries import LOCAL, LONGEST_NAME, LONGEST_WHAT, one_line
    from hamgr.admin.audit.files import AuditFiles
    from hamgr.machine.operator_name import operator
    from hamgr.v1 import admin_pb2 as pb

    entry = pb.AuditEntry(time=began, ended=time.time(), role="admin", address=LOCAL)
    entry.who, entry.what = one_line(operator(), LONGEST_NAME), one_line(what, LONGEST_WHAT)
    entry.result, entry.text = result, text
    try:
        AuditFiles(state_dir).leave_note(entry)
    except OSError as error:
        print(f"hamgr {args.command}: warning: not in the audit record: {state_dir}: {error.strerror}", file=sys.stderr)
