"""What keeps a rehearsal from taking place."""

from __future__ import annotations

from collections.abc import Mapping


class CannotRehearse(Exception):
    """The configuration or the options ask for what a rehearsal can't do. The text says what is allowed."""


class RehearsalFailed(Exception):
    """The sandbox or its cluster did not come up, or broke down. The text says why. logs: by file name."""

    def __init__(self, why: str, logs: Mapping[str, str] | None = None) -> None:
        super().__init__(why)
        self.logs = logs or {}
