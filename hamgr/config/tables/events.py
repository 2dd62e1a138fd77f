"""`[events]`: how much of its past a node keeps on its disk, for `hamgr why` and `hamgr replay`."""

from __future__ import annotations

from hamgr.config.model import EventsConfig
from hamgr.config.table import Table

MOST_DAYS, MOST_MB = 3650, 1000


def read(root: Table) -> EventsConfig:
    """Notes every mistake."""
    table, usual = root.table("events"), EventsConfig()
    found = EventsConfig(
        keep_days=table.number("keep_days", usual.keep_days, 1, MOST_DAYS),
        keep_mb=table.number("keep_mb", usual.keep_mb, 1, MOST_MB),
        replay_mb=table.number("replay_mb", usual.replay_mb, 0, MOST_MB),
    )
    table.finish()
    return found
