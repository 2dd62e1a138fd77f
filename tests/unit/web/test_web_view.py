"""The words that the page chooses."""

from __future__ import annotations

import logging

from scripted_daemon import well

from hamgr.admin.events import log_level
from hamgr.client.values import status_from_proto
from hamgr.core.effects import Kind
from hamgr.v1 import admin_pb2 as pb
from hamgr.web import states, view
from hamgr.web.snapshot import Snapshot
from hamgr.web.timeline import Timeline


def sections_after(*statuses: pb.ClusterStatus) -> view.Json:
    timeline = Timeline()
    for now, status in enumerate(statuses):
        seen = Snapshot(now, status_from_proto(status), pb.LinksReport())
        timeline.record(states.spans(seen))
    return view.sections(seen, timeline, now)


def test_events_have_the_levels_of_the_log() -> None:
    assert {kind.value for kind in Kind if log_level(kind) == logging.WARNING} == view.WARNINGS
    assert {kind.value for kind in Kind if log_level(kind) > logging.WARNING} == view.ERRORS


def test_only_hamgrs_own_advice_is_offered_as_a_command() -> None:
    status = well()
    status.fences.add(node="b", outcome="asked")
    status.groups[0].failures.add(node="a", text="a script says: hamgr fence a")
    lines = [line for topic in sections_after(status)["attention"] for line in topic["lines"]]
    commands = [command for line in lines for command in line[1::2]]
    assert commands == ["hamgr fence b", "hamgr fence ack b", "hamgr cleanup web --node a"]


def test_a_large_cluster_gets_bars_only_for_what_has_changed() -> None:
    before, after = well(), well()
    for status in (before, after):
        status.groups.extend(pb.GroupStatus(name=f"g{number}", state="stopped") for number in range(20))
    after.groups[0].owner = "b"
    lanes = sections_after(before, after)["lanes"]
    assert ([lane["name"] for lane in lanes["shown"]], lanes["quiet"]) == (["web"], 22)
