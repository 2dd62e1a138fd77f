"""The story is a function of events. These come from the simulator's scenarios."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest
from scenario_events import MIDNIGHT, events_of

from hamgr.cli.why.causes import Subject
from hamgr.cli.why.choosing import Span, choose, concerning
from hamgr.cli.why.sorting import incidents
from hamgr.cli.why.story import Story, tell
from hamgr.client import Event
from hamgr.machine.words import WAS_OFF

ANY, WEB = Subject(), Subject(group="web")


def story(events: list[Event], subject: Subject = ANY, span: Span | None = None) -> Story:
    chosen = choose(concerning(incidents(events), subject), subject, span)
    assert chosen is not None
    return tell(chosen, subject, events, MIDNIGHT)


def told_by(node: str, scenario: str) -> list[Event]:
    """What a survivor knows before the lost node is back."""
    return [event for event in events_of(scenario) if event.reporter == node or event.time < MIDNIGHT + 9]


def steps(told: Story) -> str:
    return "\n".join(f"{step.who}: {step.text}" for step in told.steps)


@pytest.mark.parametrize(
    ("scenario", "subject", "cause"),
    [
        ("both-links-cut", ANY, "^b was fenced at .* all links from b to a were cut: b still ran"),
        ("own-carrier-lost", ANY, r"were cut \(link1: it has no carrier; link2"),
        ("lms-larger-side-is-slow", WEB, "one way only: b and c still heard a"),
        ("chain-of-three", Subject(node="c"), "all links from c to a were cut"),
        ("site-lost", Subject(group="mail"), "^mail moved from n2 to s2 .* on n2 "),
        ("bmc-refuses", WEB, "; then the fencing of a failed: the device refused"),
        ("gateway-lost-on-one-node", ANY, "because a was less healthy than b: "),
        ("clean-leave", WEB, "because hamgrd on a was told to stop"),
        ("daemon-restarted", ANY, "hamgrd on a was started again before the others missed it"),
        ("quorum-lost-in-order", WEB, "^web went down .* a lost its quorum: it no longer heard b or the arbiter"),
        ("three-nodes-two-lost", WEB, "because a lost its quorum: it no longer heard b or c"),
        ("group-fails-and-moves", ANY, "^web moved from a to b .* it failed on a: the monitor found it dead"),
        ("stop-hangs-on-the-coordinator", WEB, "put a on standby; then it could not be stopped on a"),
        ("fence-of-the-coordinator", WEB, r"because olivia ordered `fence a`\.$"),
        ("shut-out", WEB, "a fences itself: its key on the disk is gone"),
        ("moved-for-room", Subject(group="small"), "because it needs memory 1, b has 0 left beside big"),
        ("failback", WEB, "^web moved from b to a .* it prefers a"),
        ("failback", ANY, "^a was fenced and web moved from a to b"),
        ("one-link-cut", ANY, "found that link link1 to . is down"),
    ],
)
def test_the_first_sentence_gives_the_cause(scenario: str, subject: Subject, cause: str) -> None:
    assert re.search(cause, story(events_of(scenario), subject).cause)


@pytest.mark.parametrize("scenario", ["both-links-cut", "disk-arbiter-split"])
def test_the_arbiter_is_a_witness_of_a_cut(scenario: str) -> None:
    told = story([event for event in told_by("a", scenario) if event.time < MIDNIGHT + 25])
    assert told.cause.endswith("were cut: the arbiter still heard b.")
    assert "arbiter: the arbiter votes for a: a runs more than b" in steps(told)


def test_silence_without_a_witness_is_not_called_a_cause() -> None:
    assert "nothing tells yet whether" in story(told_by("a", "two-nodes-no-arbiter")).cause


def test_a_node_that_an_earlier_attempt_may_have_switched_off_is_not_said_to_have_lost_its_power() -> None:
    def found_off(scenario: str, attempts: str) -> str:
        confirmed = {"text": f"a is off, confirmed: bmc: off, read back, {WAS_OFF}", "facts": {"attempts": attempts}}
        events = [replace(one, **confirmed) if one.kind == "fence-confirmed" else one for one in events_of(scenario)]
        return story(events).cause

    assert "lost its power" in found_off("power-off", "1")
    assert "lost its power" not in found_off("power-off", "2")
    assert "lost its power" not in found_off("bmc-off-comes-late", "1")


def test_a_node_that_saw_its_links_go_just_before_its_power_went_has_lost_its_power() -> None:
    confirmed = {"text": f"b is off, confirmed: bmc: off, read back, {WAS_OFF}"}
    events = [one for one in events_of("own-carrier-lost") if one.reporter == "a" or one.time < MIDNIGHT + 10.1]
    events = [one for one in events if one.kind != "coordinator"]  # the arbiter knew better in this scenario
    assert "b still ran" in story(events).cause
    events = [replace(one, **confirmed) if one.kind == "fence-confirmed" else one for one in events]
    assert "lost its power" in story(events).cause


@pytest.mark.parametrize(
    ("scenario", "clause"),
    [("power-off", "fenced"), ("bmc-refuses", "operator-said-so"), ("watchdog-without-fencing", "stopped-by-watchdog")],
)
def test_the_story_names_the_clause_that_cleared_the_start(scenario: str, clause: str) -> None:
    assert re.search(f"starting web on b; .* a was [^;]*clause `{clause}`", steps(story(events_of(scenario), WEB)))


def test_a_story_tells_what_repeats_once_and_how_long_the_group_was_down() -> None:
    told = story(events_of("bmc-refuses"), WEB)
    assert len(re.findall(r"is not fenced .*\(\d times, until", steps(told))) == steps(told).count("is not fenced") == 1
    assert "view" not in steps(told)
    assert 4 < story(events_of("power-off"), WEB).down["web"] < 5


def test_a_group_that_goes_with_the_fenced_node_of_another_is_not_said_to_have_failed() -> None:
    events = events_of("one-node-for-one-group")
    events = [replace(one, facts=one.facts | {"ran": "mail"}) if one.kind == "fence-asked" else one for one in events]
    cause = story(events, Subject(group="mail")).cause
    assert re.search("^mail went down .*web failed on a: .*; then web could not be stopped on a", cause)


def test_a_time_chooses_its_incident() -> None:
    events = events_of("each-the-others-reserve")
    assert story(events, span=(MIDNIGHT + 10, MIDNIGHT + 11)).cause.startswith("b was fenced")
    assert story(events, span=(MIDNIGHT + 300, MIDNIGHT + 301)).cause.startswith("a was fenced")
    assert choose(incidents(events), ANY, (MIDNIGHT + 9000, MIDNIGHT + 9060)) is None


def test_a_group_that_started_before_the_oldest_event_and_is_one_of_many_has_its_story() -> None:
    events = [event for event in events_of("power-off") if event.time > MIDNIGHT + 9]
    many = [replace(one, facts=one.facts | {"ran": "db mail ..."}) if "ran" in one.facts else one for one in events]
    assert story(events, WEB).cause.startswith("web moved from a to b")
    assert story(many, WEB).cause == story(events, WEB).cause


def test_the_name_of_a_node_is_no_order() -> None:
    texts = ("db-standby goes on standby: its groups move", "db-standby is online again")
    events = [
        Event(1, MIDNIGHT + at, at, "db-standby", "standby", "db-standby", "", "", text, {})
        for at, text in zip((0.0, 600.0), texts, strict=True)
    ]
    assert len(incidents(events)) == 1
