"""`python -m hamgr.lab`: the same as `hamgr lab`."""

from __future__ import annotations

import sys

from hamgr.lab.cli import add_arguments, run
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command

parser = arguments.Parser(prog="hamgr lab")
add_arguments(parser)
sys.exit(run_command(parser.prog, lambda: run(parser.parse_args())))
