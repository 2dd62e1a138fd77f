"""Where the past comes from: one node's hamgrd, or this node's disk if its hamgrd does not answer."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hamgr.cli.invocation import WrongUsage, client_for
from hamgr.cli.target import is_client_only
from hamgr.client import Client, Journal, NotAnswering, Status
from hamgr.client.journal import Pages
from hamgr.machine.words import first_few
from hamgr.v1 import admin_pb2 as pb


class Source:
    """status: None if the disk is read."""

    def __init__(self, place: Client | Path, status: Status | None) -> None:
        self._place, self.status = place, status

    def journal(self, wanted: pb.EventsRequest) -> Journal:
        pages = Pages(wanted)
        while (request := pages.next_request()) is not None:
            pages.take(self._page(request))
        return pages.journal()

    def audit(self) -> list[pb.AuditEntry]:
        if isinstance(self._place, Client):
            return list(self._place.read("GetAudit", pb.AuditRequest()).entries)
        from hamgr.admin.audit.search import from_disk

        return list(from_disk(self._place, pb.AuditRequest()).entries)

    def group(self, typed: str) -> str:
        """Its name, in whatever letter case it was typed; "" if there is none, and never was."""
        return _spelled(typed, self._groups()) or _spelled(typed, self._named_in(pb.EventsRequest(group=typed, last=1)))

    def node(self, typed: str) -> str:
        """As `group`."""
        return _spelled(typed, self._nodes()) or _spelled(typed, self._named_in(pb.EventsRequest(node=typed, last=1)))

    def unknown(self, typed: str, *, groups: bool, nodes: bool, otherwise: str = "") -> WrongUsage:
        kinds = [("a group", self._groups())] * groups + [("a node", self._nodes())] * nodes
        allowed = [f"{kind} ({first_few(names, 10)})" if names else f"{kind} with events" for kind, names in kinds]
        return WrongUsage(f"found {typed!r}, allowed {', '.join([*allowed, *filter(None, [otherwise])])}")

    def _groups(self) -> list[str]:
        return [group.name for group in self.status.groups] if self.status else []

    def _nodes(self) -> list[str]:
        return [node.name for node in self.status.nodes] if self.status else []

    def _named_in(self, wanted: pb.EventsRequest) -> list[str]:
        events = self._page(wanted).events
        return [name for one in events for name in ((one.group,) if wanted.group else (one.node, one.reporter))]

    def _page(self, request: pb.EventsRequest) -> pb.EventRecord:
        if isinstance(self._place, Client):
            page: pb.EventRecord = self._place.read("GetEvents", request)
            return page
        from hamgr.admin.journal.store import from_disk

        page = from_disk(self._place, request)
        page.problem = f"hamgrd does not answer. This is the copy in {self._place}; other nodes may know more"
        return page


@contextmanager
def opened(args: argparse.Namespace) -> Iterator[Source]:
    """All answers come from one node, because times are by its clock."""
    with client_for(args) as client:
        try:
            one_node = client.pinned()
            source = Source(one_node, one_node.status())
        except NotAnswering:
            if args.remote or is_client_only():
                raise
            from hamgr.cli.node_places import used_state_dir

            if (state_dir := used_state_dir(args)) is None:
                raise
            source = Source(state_dir, None)
        yield source


def _spelled(typed: str, names: list[str]) -> str:
    return typed if typed in names else next((name for name in names if name.lower() == typed.lower()), "")
