"""How far a node is in the change-over from another cluster manager: a file in its state directory.

It is not in the database, because `hamgr changeover` writes it while hamgrd has that open.
"""

from __future__ import annotations

import enum
from pathlib import Path

from hamgr.machine.files import replace_file
from hamgr.state.store import CHANGEOVER, StoreError


class Step(enum.StrEnum):
    """A standby node goes from PREPARED to RETIRED, the active node from PREPARED over FINISHING to TAKEN."""

    NONE = ""
    PREPARED = "prepared"
    RETIRED = "retired"
    FINISHING = "finishing"
    TAKEN = "taken"
    BACK = "back"

    @property
    def only_watches(self) -> bool:
        """The old manager may run on this node."""
        return self in (Step.PREPARED, Step.FINISHING, Step.BACK)

    @property
    def needs_maintenance(self) -> bool:
        """The old manager may run on some node."""
        return self not in (Step.NONE, Step.TAKEN)


def read_step(state_dir: Path) -> Step:
    """Raises StoreError."""
    try:
        return Step((state_dir / CHANGEOVER).read_text().strip())
    except (FileNotFoundError, NotADirectoryError):
        return Step.NONE
    except (OSError, ValueError) as error:
        raise StoreError(f"state_dir {state_dir}: can't read the file {CHANGEOVER}: {error}") from error


def write_step(state_dir: Path, step: Step) -> None:
    """Raises StoreError."""
    try:
        replace_file(state_dir / CHANGEOVER, f"{step}\n".encode())
    except OSError as error:
        raise StoreError(f"state_dir {state_dir}: {error.strerror}") from error
