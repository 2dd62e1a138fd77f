"""`fence-test --live NODE`: shoots a node for real, and watches the cluster recover."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import queue
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.client import Client, ClientError, Event
from hamgr.client.blocking import Watch
from hamgr.config.table import either
from hamgr.core.cluster import GroupState
from hamgr.core.effects import Kind
from hamgr.core.events import FenceOutcome
from hamgr.core.status import Status
from hamgr.machine import typed_name
from hamgr.machine.operator_name import operator
from hamgr.machine.words import in_state
from hamgr.v1 import admin_pb2 as pb

if TYPE_CHECKING:
    from hamgr.config.model import Config

LOOK_EVERY = 0.02
"""Seconds between two looks at the status."""

_ACTIVE = (GroupState.STARTED.value, GroupState.STARTING.value)


@dataclass(frozen=True, slots=True)
class Row:
    """after: seconds since the order."""

    after: float
    who: str
    what: str
    text: str


@dataclass(slots=True)
class Story:
    """What happened, and what was wrong with it. before: the status before the order."""

    node: str
    before: Status
    rows: list[Row] = field(default_factory=list)
    wrong: list[str] = field(default_factory=list)
    fenced: bool = False
    _owners: dict[str, str] = field(default_factory=dict)

    def saw(self, status: Status, after: float) -> Iterator[Row]:
        """Look at a status: who owns what now, and whether somebody does beside another."""
        for group in status.groups:
            active = sorted(node for node, state in group.states.items() if state in _ACTIVE)
            if len(active) > 1:
                self._wrong(f"group {group.name} had two owners: {' and '.join(active)}")
            owner = group.owner if group.state is GroupState.STARTED else ""
            if owner and owner != self._owners.get(group.name, self._owner_before(group.name)):
                yield self._told(Row(after, status.node, "status", f"group {group.name} runs on {owner}"))
            if owner:
                self._owners[group.name] = owner

    def heard(self, event: Event, after: float) -> Row:
        if event.kind == Kind.FENCE_CONFIRMED.value and event.node == self.node:
            self.fenced = True
        if event.kind == Kind.GROUP_STARTING.value and self._owner_before(event.group) == self.node and not self.fenced:
            self._wrong(f"group {event.group} of {self.node} was started before {self.node} was confirmed off")
        return self._told(Row(after, event.reporter, event.kind, event.text))

    def recovered(self, status: Status) -> bool:
        """Does everything run again that ran before, and not on the node that was shot (in that life)?"""
        life = {one.name: one.incarnation for one in self.before.nodes}[self.node]
        again = any(one.name == self.node and one.incarnation != life for one in status.nodes)
        ran = [group.name for group in self.before.groups if group.owner]
        return all(
            group.state is GroupState.STARTED and group.owner and (again or group.owner != self.node)
            for group in status.groups
            if group.name in ran
        )

    def _owner_before(self, group: str) -> str:
        return next((one.owner for one in self.before.groups if one.name == group), "")

    def _told(self, row: Row) -> Row:
        self.rows.append(row)
        return row

    def _wrong(self, text: str) -> None:
        if text not in self.wrong:
            self.wrong.append(text)


def live(args: argparse.Namespace, config: Config, own: str, connect: Callable[[], Client]) -> int:
    """own: this node, "" over the network. connect: each thread needs its own client. Raises ClientError."""
    node = args.live
    if node not in config.spec.names:
        print(f"fence-test: --live: found {node!r}, allowed {either(config.spec.names)}", file=sys.stderr)
        return USAGE
    with connect() as client, connect() as watcher:
        before = client.status()
        if why := hindrance(config, before, node):
            print(f"fence-test: --live {node}: refused: {why}", file=sys.stderr)
            return FAILED
        if not args.yes and not _confirmed(config, before, node):
            return FAILED if sys.stdin.isatty() else USAGE
        story = Story(node, before)
        with watcher.watch(resume=False) as watch:
            began = time.monotonic()
            reason = _shoot_and_watch(args, client, watch, story, began, _order(config, before, node, own, connect))
    return _told(args, config, story, reason, time.monotonic() - began)


def hindrance(config: Config, status: Status, node: str) -> str:
    """Why it is not the moment to shoot; "" if nothing is known against it."""
    if node == status.node:
        return "a node can't fence itself: run this command on another node"
    if config.spec.node(node).fence_levels == 0:
        return f"{node} has no fence device"
    if status.maintenance:
        return "in maintenance nothing is fenced: hamgr maintenance off"
    if status.maintenances:
        return f"{status.maintenances[0]} is in maintenance: hamgr maintenance off --{status.maintenances[0]}"
    if not status.quorate:
        return "without a quorum nobody is fenced"
    state = next((one.state for one in status.nodes if one.name == node), "not known")
    if state != "online":
        return f"{in_state(node, state)}; it must be online, so that the test can see it go off"
    alone = [one.name for one in status.groups if one.owner == node and _only_on(config, one.name, node)]
    return f"no other node may run {', '.join(alone)}" if alone else ""


def _only_on(config: Config, group: str, node: str) -> bool:
    return set(config.spec.group(group).nodes or config.spec.names) == {node}


def _confirmed(config: Config, status: Status, node: str) -> bool:
    runs = [group.name for group in status.groups if group.owner == node]
    what = f"Its groups ({', '.join(runs)}) stop at once, and start elsewhere." if runs else "It runs no group."
    then = "the cluster tries to switch it on again" if config.fence_reboots else "it stays off until you switch it on"
    warning = (
        f"{node} will lose its power NOW, without a shutdown. Unwritten data will be lost.\n{what}\nAfterwards {then}."
    )
    return typed_name.confirms("fence-test", warning, "node", node)


Order = Callable[[], tuple[bool, str]]


def _order(config: Config, before: Status, node: str, own: str, connect: Callable[[], Client]) -> Order:
    """By the coordinator, as `hamgr fence` does; if it is the victim, this node switches it off itself, and the cluster
    finds it dead. Over the network, the coordinator first hands over."""

    def by_coordinator() -> tuple[bool, str]:
        with connect() as client:
            answer = client.change("Fence", pb.FenceRequest(node=node, operator=f"fence-test of {operator()}"))
        return answer.done, answer.text

    def by_hand() -> tuple[bool, str]:
        return asyncio.run(_switch_off(config, node, own))

    return by_hand if own and before.coordinator == node else by_coordinator


async def _switch_off(config: Config, node: str, own: str) -> tuple[bool, str]:
    from hamgr.fencing.runner import FenceRunner

    runner = FenceRunner(config, own)
    details = []
    try:
        await runner.start()
        for level in range(config.spec.node(node).fence_levels):
            result = await runner.fence(node, level)
            details.append(result.detail)
            if result.outcome is FenceOutcome.CONFIRMED:
                return True, f"{node} was the coordinator, so it was switched off from here: {result.detail}"
    finally:
        await runner.close()
    return False, "; ".join(details)


def _shoot_and_watch(
    args: argparse.Namespace, client: Client, watch: Watch, story: Story, began: float, order: Order
) -> str:
    """ "" when the cluster has recovered, else why not."""
    events: queue.Queue[Event] = queue.Queue()
    answers: queue.Queue[tuple[bool, str]] = queue.Queue()
    threading.Thread(target=_follow, args=(watch, events), daemon=True).start()
    threading.Thread(target=_give, args=(order, answers), daemon=True).start()
    show = _silent if args.json else _print
    answered = False
    while time.monotonic() - began < args.timeout:
        status = client.status()
        now = time.monotonic()
        while not events.empty():
            event = events.get()
            at = now if args.remote else event.monotonic  # another machine has another clock
            show(story.heard(event, at - began))
        for row in story.saw(status, now - began):
            show(row)
        if not answered and not answers.empty():
            answered, text = answers.get()
            if not answered:
                return text
            row = Row(now - began, story.before.node, "answer", text)
            story.rows.append(row)
            show(row)
        if answered and _gone(status, story) and story.recovered(status):
            return ""
        time.sleep(LOOK_EVERY)
    return f"not everything runs again after {args.timeout:g} s"


def _gone(status: Status, story: Story) -> bool:
    """Did the cluster take notice? A coordinator that is shot is in the status until it is missed."""
    before = next(one for one in story.before.nodes if one.name == story.node)
    now = next((one for one in status.nodes if one.name == story.node), before)
    return now.state not in ("online", "suspect") or now.incarnation != before.incarnation


def _follow(watch: Watch, events: queue.Queue[Event]) -> None:
    with contextlib.suppress(ClientError):  # cancelled at the end; if hamgrd ended, the next status says so
        for event in watch:
            events.put(event)


def _give(order: Order, answers: queue.Queue[tuple[bool, str]]) -> None:
    try:
        answers.put(order())
    except (ClientError, OSError) as error:
        answers.put((False, f"the request was interrupted: {error}"))


def _silent(_row: Row) -> None:
    """With --json all is told at the end."""


def _print(row: Row) -> None:
    print(f"{row.after * 1000:+10.1f} ms  {row.who}  {row.what}  {row.text}", flush=True)


def _told(args: argparse.Namespace, config: Config, story: Story, reason: str, seconds: float) -> int:
    good = not reason and not story.wrong
    if args.json:
        rows = [{"after": round(r.after, 6), "who": r.who, "what": r.what, "text": r.text} for r in story.rows]
        shown = {"node": story.node, "good": good, "seconds": round(seconds, 6), "reason": reason}
        print(json.dumps(shown | {"wrong": story.wrong, "timeline": rows}))
        return DONE if good else FAILED
    for wrong in story.wrong:
        print(f"WRONG: {wrong}")
    if reason:
        print(f"NOT RECOVERED: {reason}")
    else:
        print(f"the cluster recovered {seconds * 1000:.0f} ms after the request" + ("; no group had two owners" * good))
        then = "was switched off: check that it boots again" if config.fence_reboots else "is off: switch it on again"
        print(f"{story.node} {then}")
    return DONE if good else FAILED
