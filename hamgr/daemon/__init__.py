"""hamgrd, the daemon of a node. Begin to read at `run.py`: it lists the parts."""

from __future__ import annotations

import gc

from hamgr.machine.start_priority import hurry


def main(argv: list[str] | None = None) -> int:
    """Takes priority before it loads anything else, so that a busy machine does not delay the start."""
    hurry()
    from hamgr.machine.entry_point import FAILED, run_command

    # systemd does not restart hamgrd after exit code 2, and an error of the system may pass.
    return run_command("hamgrd", lambda: _load_and_run(argv), usage=FAILED)


def _load_and_run(argv: list[str] | None) -> int:
    gc.disable()  # imports leave little garbage, and the search for it delays the first heartbeat
    from hamgr.daemon.command_line import hamgrd

    gc.freeze()
    gc.enable()
    return hamgrd(argv)
