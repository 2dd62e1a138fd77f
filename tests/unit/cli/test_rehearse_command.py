"""`hamgr rehearse` without a sandbox: which faults it chooses, and what its report makes of a trial."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest
from rehearsed import CLUSTERS

from hamgr.cli.main import main
from hamgr.cli.rehearse.junit import junit_xml
from hamgr.cli.rehearse.report import Report, as_text
from hamgr.cli.what_if.files import from_path
from hamgr.faults.catalogue import Fault, Verb
from hamgr.faults.outcome import GroupOutcome, Outcome, Times
from hamgr.faults.topology import topology_of
from hamgr.rehearsal.orders import Trial
from hamgr.rehearsal.plan import plan_of
from hamgr.rehearsal.verdict import Result, Verdict, agree

CLASSIC = CLUSTERS / "classic.toml"
DRY_RUN = ["rehearse", "--offline", "--file", str(CLASSIC), "--dry-run", "--json"]
MOVED, DOWN = GroupOutcome("web", "a", "b", 3.0), GroupOutcome("web", "a", "", None)
DOUBLED = GroupOutcome("web", "a", "b", 3.0, two_owners=True)


def planned(capsys: pytest.CaptureFixture[str], *words: str) -> list[list[str]]:
    assert main([*DRY_RUN, *words]) == 0
    return json.loads(capsys.readouterr().out)["planned"]


def result(foretold: GroupOutcome, happened: GroupOutcome, missing: str = "") -> Result:
    faults = (Fault(Verb.POWER_OFF, ("a",)),)
    return Result(
        Outcome(faults, (foretold,)), Trial(Outcome(faults, (happened,), waits=("\x1b<",)), missing, 1, 2, {})
    )


def report(*results: Result, accepts: bool = False) -> Report:
    plan = plan_of(topology_of(from_path(CLASSIC).config), Times())
    return Report(plan, "hamgr.toml", "some", None, (), accepts, results=list(results))


@pytest.mark.parametrize(
    "words",
    [
        ("power-off a", "cut b ha, arbiter-down"),
        ("power-off", "a", "cut", "b", "ha,", "arbiter-down"),
        ("Power_Off", "A", "cut b ha", ",", "arbiter-down"),
    ],
)
def test_faults_may_be_in_quotes_or_not(words: tuple[str, ...], capsys: pytest.CaptureFixture[str]) -> None:
    assert planned(capsys, *words) == [["power-off a"], ["cut b ha", "arbiter-down"]]


def test_a_seed_gives_the_same_faults_again(capsys: pytest.CaptureFixture[str]) -> None:
    first, again, other = (planned(capsys, "--random", "10m", "--seed", seed) for seed in "112")
    assert first == again != other


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("power-off", "c", "kill", "a"), "the node is 'c', allowed"),
        (("cut", "a"), "allowed `cut NODE NETWORK`"),
        (("kill a", "--singles"), "allowed one of these"),
        (("--seed", "1"), "--seed without --random"),
        (("--random", "soon"), "--random: found 'soon'"),
        (("--real", "mail"), "--real: found 'mail'"),
        (("--report", str(CLUSTERS)), "allowed a new or an empty directory"),
    ],
)
def test_wrong_usage_gets_one_line(words: tuple[str, ...], said: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([*DRY_RUN, *words]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert said in line


@pytest.mark.parametrize(
    ("foretold", "measured", "agrees"), [(0.0, 0.2, True), (0.0, 0.21, False), (12.0, 10.0, True), (12.1, 10.0, False)]
)
def test_outages_agree_within_a_fifth_or_200_ms(foretold: float, measured: float, agrees: bool) -> None:
    assert agree(GroupOutcome("web", "a", "b", foretold), GroupOutcome("web", "a", "b", measured)) is agrees


def test_another_end_never_agrees() -> None:
    assert agree(DOWN, DOWN)
    assert not any(agree(MOVED, other) for other in (DOWN, DOUBLED, GroupOutcome("web", "a", "a", 3.0)))


@pytest.mark.parametrize(
    ("one", "verdict", "passes", "passes_if_accepted"),
    [
        (result(DOWN, MOVED), Verdict.PASSED, True, True),
        (result(DOWN, DOWN), Verdict.NEEDS_HUMAN, False, True),
        (result(MOVED, DOWN), Verdict.STAYED_DOWN, False, False),
        (result(DOWN, DOWN, "web does not serve"), Verdict.NOT_WHOLE, False, False),
        (result(DOUBLED, DOUBLED), Verdict.TWO_OWNERS, False, False),
    ],
)
def test_what_fails_a_rehearsal(one: Result, verdict: Verdict, passes: bool, passes_if_accepted: bool) -> None:
    assert (one.verdict, report(one).passed, report(one, accepts=True).passed) == (verdict, passes, passes_if_accepted)


def test_an_accepted_need_for_a_human_stays_in_sight(tmp_path: Path) -> None:
    made = report(result(MOVED, MOVED), result(DOWN, DOWN), result(MOVED, DOUBLED), accepts=True)
    made.ended_early = "it was interrupted"
    assert "2. power-off a: NEEDS A HUMAN" in as_text(made)
    (file := tmp_path / "junit.xml").write_text(junit_xml(made))
    subprocess.run(["xmllint", "--noout", "--schema", Path(__file__).with_name("junit.xsd"), file], check=True)
    suite = ElementTree.parse(file).getroot()[0]
    assert [suite.get(name) for name in ("tests", "skipped", "failures", "errors")] == ["4", "1", "1", "1"]
