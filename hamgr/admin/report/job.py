"""What the gathering of one node's report needs to know."""

from __future__ import annotations

from typing import NamedTuple

LINES, MOST_LINES = 500, 5000
"""Of each log."""

MOST_BYTES = 3 << 20
"""Of one node's report: a gRPC client takes 4 MB in one message."""


class Job(NamedTuple):
    """It travels as JSON, because hamgrd may be older than the installed program that it starts."""

    node: str
    config: str
    state_dir: str
    admin_socket: str
    log_file: str = ""
    lines: int = LINES
    brief: bool = False
    """The report must pass a serial line or a disk link."""
    pid: int = 0
    version: str = ""
    running_text: str = ""
    """These three are hamgrd's. The text has one character for each byte."""
