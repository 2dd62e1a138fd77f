"""Chooses the importer, and writes its result."""

from __future__ import annotations

import argparse
import errno
import os
import sys

from hamgr.cli.importing import keepalived, linuxha, options
from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.cli.setup.errors import WrongUsage
from hamgr.links.keys import KeyFileError
from hamgr.machine import terminal
from hamgr.machine.files import create_file


def import_files(args: argparse.Namespace) -> int:
    """Raises ConfigError when the files are no good."""
    try:
        text, remarks = _converted(args)
        if args.output is None:
            terminal.write_document(text)
        else:
            if args.force:
                args.output.unlink(missing_ok=True)
            create_file(args.output, text.encode())  # mode 0600: fence devices and commands may have passwords
    except FileExistsError as error:
        print(f"hamgr import: {error.filename} exists; --force overwrites it", file=sys.stderr)
        return FAILED
    except (KeyFileError, OSError, WrongUsage) as error:
        print(f"hamgr import: {error}", file=sys.stderr)
        return USAGE if isinstance(error, WrongUsage) else FAILED
    if args.output is not None:
        print(f"{args.output}: written; `hamgr check {args.output}` checks it")
    for remark in remarks:
        print(remark, file=sys.stderr)
    return DONE


def _converted(args: argparse.Namespace) -> tuple[str, list[str]]:
    if any("=" in str(one) and not os.path.isdir(one) for one in args.sources):
        if args.output and not args.force and os.path.lexists(args.output):  # before the questions
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(args.output))
        return keepalived.convert(args)
    of_keepalived = any(one.suffix == ".conf" and os.path.isfile(one) for one in args.sources)
    if args.sources[1:] or of_keepalived or options.answers(args):
        raise WrongUsage("for keepalived, name each node and its file: hamgr import lb1=lb1.conf lb2=lb2.conf")
    return linuxha.convert(args)
