"""`hamgr why` and `hamgr events` on a node whose hamgrd is dead, with what people type."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import asdict
from datetime import datetime
from pathlib import Path

import pytest
from scenario_events import MIDNIGHT, events_of

from hamgr.admin.journal.rows import row_of
from hamgr.admin.journal.store import Store
from hamgr.cli.main import main
from hamgr.cli.times import span
from hamgr.cli.why import command
from hamgr.config.model import EventsConfig
from hamgr.v1 import admin_pb2 as pb

Hamgr = Callable[[str], tuple[int, str, str]]


@pytest.fixture
def hamgr(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Hamgr:
    """a lost its power two hours ago, and a link has flapped since."""
    text = (Path(__file__).parents[4] / "docs/example.toml").read_text().replace("/etc/hamgr", str(tmp_path))
    places = f'[cluster]\nstate_dir = "{tmp_path}/state"\nadmin_socket = "{tmp_path}/admin.sock"'
    (tmp_path / "hamgr.toml").write_text(text.replace("[cluster]", places))

    def run(words: str) -> tuple[int, str, str]:
        capsys.readouterr()
        return main(["--config", str(tmp_path / "hamgr.toml"), *words.split()]), *capsys.readouterr()

    run("init --node b")
    then = time.time() - 7200
    events = [pb.Event(**asdict(one) | {"time": one.time - MIDNIGHT + then}) for one in events_of("power-off")]
    events += [pb.Event(number=1000 + n, time=then + 60 + n, reporter="b", kind="link-down") for n in range(100)]
    store = Store(tmp_path / "state", EventsConfig())
    store.keep([row_of(event, 1, event.time) for event in events])
    return run


@pytest.mark.parametrize("words", ["", "WEB", "a", "2h", "web at 2h ago", "2h A"])
def test_why_reads_the_disk_as_far_back_as_needed(hamgr: Hamgr, words: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "DEPTHS", (50, 103, 0))
    code, out, err = hamgr(f"why {words}")
    assert code == 0
    assert "web moved from a to b" in out.splitlines()[0]
    assert "hamgrd does not answer" in err


def test_a_quiet_time_is_no_error(hamgr: Hamgr) -> None:
    code, out, _ = hamgr("why 2001-01-01 03:14 --json")
    assert (code, json.loads(out)["found"]) == (0, False)


def test_events_are_filtered(hamgr: Hamgr) -> None:
    found = json.loads(hamgr("events --since 3h --group Web --kind group-started,GROUP_STOPPED --last 1 --json")[1])
    assert ([event["text"] for event in found["events"]], found["earlier"]) == (["web runs on b"], 1)
    assert hamgr("events --since 1min")[1] == "no event found\n"
    assert hamgr("events")[1].endswith("earlier not shown; --all shows them\n")


@pytest.mark.parametrize(
    ("words", "allowed"),
    [
        ("why wbe", "a group"),
        ("why web 25:61", "an age"),
        ("events --group wbe", "a group"),
        ("events --node z", "a node"),
        ("events --kind group-faild", "a kind of event such as group-failed"),
        ("events --since 1h --until 2h", "a time after"),
    ],
)
def test_a_typing_mistake_does_not_look_like_a_quiet_night(hamgr: Hamgr, words: str, allowed: str) -> None:
    code, out, err = hamgr(words)
    assert (code, out) == (2, "")
    assert f"allowed {allowed}" in err


@pytest.mark.parametrize(
    ("words", "begin", "seconds"),
    [
        ("3:14", "2026-01-10 03:14", 60),
        ("23:50:07", "2026-01-09 23:50:07", 1),
        ("Yesterday  03:14", "2026-01-09 03:14", 60),
        ("yesterday", "2026-01-09", 86400),
        ("2026-01-02 3:14", "2026-01-02 03:14", 60),
        ("2026-01-02T03:14", "2026-01-02 03:14", 1),
    ],
)
def test_a_time_means_the_last_such_time(words: str, begin: str, seconds: int) -> None:
    at = datetime.fromisoformat(begin).timestamp()
    assert span(words, datetime.fromisoformat("2026-01-10 09:00").timestamp()) == (at, at + seconds)
