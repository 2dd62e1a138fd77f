"""Removes the drop-ins that an earlier hamgrd left; a daemon that finds none does not load D-Bus for it."""

from __future__ import annotations

from pathlib import Path

from hamgr.resources.systemd.drop_ins import DIRECTORY, strays


async def tidy(directory: Path = DIRECTORY) -> None:
    """Remove those that no resource of this daemon wrote; to be called when all are prepared.

    One that is left orders a unit that is stopped by a script now to be stopped after hamgrd, which waits for it.
    """
    if next(strays(directory, ()), None) is not None:
        from hamgr.resources.systemd.units import remove_strays

        await remove_strays()
