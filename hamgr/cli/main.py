"""`hamgr`: the administrator's command line."""

from __future__ import annotations

import argparse
import importlib
import sys

from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.cli.parser import parser_for
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command


def main(argv: list[str] | None = None) -> int:
    given = sys.argv[1:] if argv is None else argv
    parser = parser_for(given)
    return run_command(f"hamgr {parser.command_in(given)}".strip(), lambda: _run(parser.parse_args(given), given))


def _run(args: argparse.Namespace, given: list[str]) -> int:
    # A command that the lab runs on its machines may have any words.
    if args.command != "lab" and (wrong := arguments.fault(given) or arguments.fault_of_names(args)):
        print(f"hamgr {args.command}: {wrong}", file=sys.stderr)
        return USAGE
    try:
        module, function = args.hamgr_command.split(":")
        code: int = getattr(importlib.import_module(module), function)(args)
        return code
    except KeyboardInterrupt:
        if args.command in ("watch", "links"):  # Ctrl-C is their normal end
            return DONE
        raise
    except Exception as error:
        return explained(f"hamgr {args.command}", error)


def explained(command: str, error: Exception) -> int:
    """One clear line for hamgr's own errors. Any other error is raised again.

    The classes are looked up here, so that a command that ends well never imports them.
    """
    from hamgr.cli.client import NotAnswering
    from hamgr.config.problems import ConfigError

    if isinstance(error, NotAnswering):
        print(f"{command}: {error}", file=sys.stderr)
        return FAILED
    if isinstance(error, ConfigError):
        print(error, file=sys.stderr)
        return USAGE
    raise error


if __name__ == "__main__":
    sys.exit(main())
