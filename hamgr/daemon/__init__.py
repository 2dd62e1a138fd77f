"""hamgrd, the daemon of a node. Begin to read at `run.py`: it lists the parts."""

from __future__ import annotations

import gc

from hamgr.machine.start_priority import hurry


def main(argv: list[str] | None = None) -> int:
    """Takes priority before it loads anything else, so that a busy machine does not delay the start."""
    hurry()
    gc.disable()  # imports leave little garbage, and the search for it delays the first heartbeat
    from hamgr.daemon.command_line import hamgrd

    gc.freeze()
    gc.enable()
    return hamgrd(argv)
