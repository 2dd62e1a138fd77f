"""What a node does at the end of a step, or as soon as it may, since something changed."""

from __future__ import annotations


class Agenda:
    """decides: the coordinator, if we are it. reports: to the coordinator. beats: a heartbeat, before its time."""

    def __init__(self) -> None:
        self.decides = True
        self.reports = False
        self.beats = False

    def decide_anew(self) -> None:
        """Something changed that the coordinator's decisions depend on."""
        self.decides = True

    def report_soon(self) -> None:
        self.reports = True

    def beat_soon(self) -> None:
        self.beats = True

    def decided(self) -> None:
        self.decides = False

    def reported(self) -> None:
        self.reports = False

    def beat_sent(self) -> None:
        self.beats = False
