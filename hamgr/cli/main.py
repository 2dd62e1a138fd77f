"""`hamgr`: the administrator's command line."""

from __future__ import annotations

import argparse
import gc
import importlib
import os
import sys
from collections.abc import Mapping

from hamgr.cli import target
from hamgr.cli.audit_notes import run_noted
from hamgr.cli.invocation import DONE, USAGE, explained
from hamgr.cli.parser import parser_for
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command


def main(argv: list[str] | None = None) -> int:
    if argv is not None:
        return _main(argv, os.environ)
    gc.set_threshold(100_000)  # imports leave little garbage, and a short command is mostly imports
    code = _main(sys.argv[1:], os.environ)
    gc.freeze()  # the process ends now, and Python's last collections would be a large part of a short command
    return code


def on_this_node(words: list[str]) -> int:
    """For Heartbeat's scripts, which mean this node whatever HAMGR_CLUSTER says."""
    return _main(words, {})


def _main(given: list[str], environment: Mapping[str, str]) -> int:
    parser = parser_for(given)
    name = f"hamgr {parser.command_in(given)}".strip()
    return run_command(name, lambda: _run(parser.parse_args(given), given, environment))


def _run(args: argparse.Namespace, given: list[str], environment: Mapping[str, str]) -> int:
    # A command that the lab runs on its machines may have any words.
    wrong = "" if args.command == "lab" else arguments.fault(given) or arguments.fault_of_names(args)
    if wrong := wrong or target.settle_command(args, environment):
        print(f"hamgr {args.command}: {wrong}", file=sys.stderr)
        return USAGE
    try:
        remote = getattr(args, "remote_command", "") if args.remote else ""
        module, function = (remote or args.hamgr_command).split(":")
        return run_noted(getattr(importlib.import_module(module), function), args)
    except KeyboardInterrupt:
        if args.command in ("watch", "links"):  # Ctrl-C is their normal end
            return DONE
        raise
    except Exception as error:
        return explained(f"hamgr {args.command}", error)


if __name__ == "__main__":
    sys.exit(main())
