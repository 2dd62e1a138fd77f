"""What hamgrd adds to unit files of systemd until the next boot, and takes away when a unit is no longer its own."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path

from hamgr.resources.systemd.unit_timeouts import DAEMON

DIRECTORY = Path("/run/systemd/system")

DROP_IN = "zz-hamgr.conf"
"""Read in the order of their names, from all directories: it stands behind what `systemctl edit` writes, override.conf.
"""

FORMER = "50-hamgr.conf"
"""As older daemons called it."""

ORDER = f"""# Written by hamgrd: it alone starts and stops this unit, until the next boot.
[Unit]
# At a shutdown hamgrd ends first, and stops this in the order of its group.
Before={DAEMON}
"""

NO_RESTART = """
[Service]
# hamgrd counts failures, and starts it again here or on another node.
Restart=no
"""


def write(directory: Path, unit: str, alone: bool) -> bool:
    """Whether there was another one, or none. alone: nobody but hamgrd restarts it. (/run is in memory: this waits for
    no disk.)

    Where the directory is missing there is no systemd, and to make it would say that there is (sd_booted(3)).
    """
    file, text = directory / f"{unit}.d" / DROP_IN, ORDER + (NO_RESTART if alone else "")
    try:
        if file.read_text() == text:
            return False
    except FileNotFoundError:
        file.parent.mkdir(exist_ok=True)
    file.write_text(text)
    return True


def strays(directory: Path, units: Collection[str]) -> Iterator[Path]:
    """The drop-ins of hamgrd that are not those of `units`."""
    for file in directory.glob("*.d/*-hamgr.conf"):
        if file.name == FORMER or (file.name == DROP_IN and file.parent.name.removesuffix(".d") not in units):
            yield file
