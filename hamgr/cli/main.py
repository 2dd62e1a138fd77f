"""`hamgr`: the administrator's command line."""

from __future__ import annotations

import errno
import importlib
import os
import sys

from hamgr.cli import arguments
from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.cli.parser import parser_for


def main(argv: list[str] | None = None) -> int:
    _open_what_is_closed()
    given = sys.argv[1:] if argv is None else argv
    parser = parser_for(given)
    # What the lab runs on its machines may have any words.
    if "lab" not in given and (wrong := arguments.fault(given)):
        return _wrong(given, wrong)
    args = parser.parse_args(given)
    if wrong := arguments.fault_of_names(args):
        return _wrong(given, wrong)
    try:
        module, function = args.hamgr_command.split(":")
        code: int = getattr(importlib.import_module(module), function)(args)
        sys.stdout.flush()
        return code
    except KeyboardInterrupt:
        return DONE if args.command in ("watch", "links") else 130
    except BrokenPipeError:
        # The reader (`| head`) has enough.
        _say_no_more()
        return DONE
    except OSError as error:
        _say_no_more()
        where = f"{error.filename}: " if error.filename else "can't write the output: " if _is_of_output(error) else ""
        print(f"hamgr {args.command}: {where}{error.strerror or error}", file=sys.stderr)
        return USAGE if error.filename else FAILED
    except Exception as error:
        return _explained(args.command, error)


def _say_no_more() -> None:
    """The interpreter's last flush must not complain either."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _is_of_output(error: OSError) -> bool:
    return error.errno in (errno.ENOSPC, errno.EIO, errno.EDQUOT, errno.EFBIG, errno.EBADF)


def _wrong(given: list[str], text: str) -> int:
    command = next((word for word in given if word.isalpha()), "")
    print(f"hamgr {command}: {text}".replace(" :", ":"), file=sys.stderr)
    return USAGE


def _open_what_is_closed() -> None:
    """Who closes an output (`>&-`) wants to see nothing; the next file that is opened must not take its place."""
    for number, name, mode in ((0, "stdin", "r"), (1, "stdout", "w"), (2, "stderr", "w")):
        if getattr(sys, name) is None:
            while (opened := os.open(os.devnull, os.O_RDWR)) < number:
                pass
            setattr(sys, name, os.fdopen(opened, mode))


def _explained(command: str, error: Exception) -> int:
    """One clear line for the errors that a command can end with; anything else is a defect and keeps its trace.

    The classes are looked up here, so that a command that ends well never imports them.
    """
    from hamgr.cli.client import NotAnswering
    from hamgr.config.problems import ConfigError

    if isinstance(error, NotAnswering):
        print(f"hamgr {command}: {error}", file=sys.stderr)
        return FAILED
    if isinstance(error, ConfigError):
        print(error, file=sys.stderr)
        return USAGE
    raise error


if __name__ == "__main__":
    sys.exit(main())
