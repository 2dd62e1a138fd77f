"""What hamgrd and the port's process tell each other.

hamgrd pickles `Settings` to the standard input, and closes it to end the process. The process prints lines of JSON.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from hamgr.config.model import AdminConfig

LOG, WARNING = "log", "warning"
"""A line is [LOG, text] or [WARNING, text]. A warning replaces the one before, and "" ends it."""


class Settings(NamedTuple):
    admin: AdminConfig
    node: str
    nodes: tuple[str, ...]
    socket: Path
