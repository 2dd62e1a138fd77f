"""Runs an installed command so that it ends with one line and a documented exit code, not with a traceback.

Every `main` of `[project.scripts]` goes through `run_command`. Only a defect of hamgr keeps its traceback.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable

from hamgr.machine.terminal import Output

FAILED, USAGE, INTERRUPTED = 1, 2, 130


def run_command(name: str, main: Callable[[], int], *, usage: int = USAGE, interrupted: int = INTERRUPTED) -> int:
    """The exit code of `main`. A failure never becomes a success.

    usage: the code for a file or a name that can't be used. interrupted: the code after Ctrl-C.
    """
    if isinstance(sys.stdout, Output):
        return main()  # one command calls another, and Ctrl-C must end both
    _open_what_is_closed()
    out, err = Output(sys.stdout), Output(sys.stderr)
    sys.stdout, sys.stderr = out, err
    try:
        return _after_output(name, out, main())
    except SystemExit as ended:
        if isinstance(ended.code, int):  # as after --help
            ended.code = _after_output(name, out, ended.code)
        raise
    except KeyboardInterrupt:
        if err.isatty():
            print(file=sys.stderr)  # the cursor stands behind a prompt, or behind ^C
        return _fail(name, "interrupted", interrupted)
    except EOFError:
        return _fail(name, "the input ended before an answer came", FAILED)
    except UnicodeError:
        # The error's own text could show a part of a password.
        return _fail(name, "an argument or the input is not valid UTF-8", usage)
    except OSError as error:
        if error.filename:
            return _fail(name, f"{error.filename}: {error.strerror}", usage)
        return _fail(name, f"{error.strerror or error} (at {_place(error)})", FAILED)
    finally:
        # Standard error is not flushed: a daemon's log thread may hang in it, with its lock.
        out.flush()
        out.drop_unwritten()
        err.drop_unwritten()
        sys.stdout, sys.stderr = out.stream, err.stream


def _after_output(name: str, out: Output, code: int) -> int:
    out.flush()
    if out.failure is None or isinstance(out.failure, BrokenPipeError):  # a reader such as `head` has enough
        return code
    return _fail(name, f"can't write the output: {out.failure.strerror}", code or FAILED)


def _place(error: OSError) -> str:
    """Without a file name, only the calls that led to it explain an error such as "Invalid argument"."""
    import traceback

    calls = traceback.extract_tb(error.__traceback__)[-3:]
    return " > ".join(f"{os.path.basename(call.filename)}:{call.lineno}" for call in calls)


def _fail(name: str, text: str, code: int) -> int:
    print(f"{name}: {text}", file=sys.stderr)
    return code


def _open_what_is_closed() -> None:
    """After `>&-`, the next file that is opened must not take the place of the output."""
    for name, mode in (("stdin", "r"), ("stdout", "w"), ("stderr", "w")):
        if getattr(sys, name) is None:
            lowest_free = os.open(os.devnull, os.O_RDWR)
            os.set_inheritable(lowest_free, True)
            setattr(sys, name, os.fdopen(lowest_free, mode))
