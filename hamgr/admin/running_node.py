"""What the handlers ask of the node. `hamgr.host.Host` answers; it stands above them, so they can't import it."""

from __future__ import annotations

from typing import Protocol

from hamgr.admin.events import EventLog
from hamgr.core.events import Event, Verb
from hamgr.core.status import Status


class RunningNode(Protocol):
    @property
    def events(self) -> EventLog: ...

    def status(self) -> Status: ...

    def overview(self) -> Status:
        """Nodes, links and votes alone: no groups, and nothing of the daemon's other parts. It is cheap."""
        ...

    def free_for(self) -> float:
        """Seconds until the next heartbeat, or whatever else the node waits for."""
        ...

    def post(self, event: Event) -> None: ...

    def active(self, group: str) -> bool:
        """May anything of the group be running here?"""
        ...

    def missed(self) -> str:
        """The digest of the configuration that the cluster switched to without this node; "" for none."""
        ...

    async def ask(
        self,
        verb: Verb,
        node: str,
        group: str,
        operator: str,
        config: str = "",
        nodes: tuple[str, ...] = (),
        groups: tuple[str, ...] = (),
        force: bool = False,
    ) -> tuple[bool, str]:
        """Wait for the core's answer: done, and a sentence."""
        ...
