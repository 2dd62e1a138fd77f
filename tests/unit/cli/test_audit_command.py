"""`hamgr audit` without hamgrd, and the notes that other commands leave for it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from hamgr.cli.invocation import WrongUsage
from hamgr.cli.main import main
from hamgr.cli.times import moment


def test_a_time_is_an_age_or_a_date() -> None:
    assert moment("2h", 10_000) == 2800
    assert moment("1970-01-02 00:00Z", 0) == 86400
    with pytest.raises(WrongUsage, match="allowed an age"):
        moment("last night", 0)


def test_commands_without_hamgrd_are_recorded(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    text = (Path(__file__).parents[3] / "docs/example.toml").read_text().replace("/etc/hamgr", str(tmp_path))
    places = f'[cluster]\nstate_dir = "{tmp_path}/state"\nadmin_socket = "{tmp_path}/admin.sock"'
    (tmp_path / "hamgr.toml").write_text(text.replace("[cluster]", places))
    for words in ("init --node a", "key new", "key list", "init --node a", "audit --json"):
        capsys.readouterr()
        main(["--config", str(tmp_path / "hamgr.toml"), *words.split()])
    found = [(one["what"], one["result"]) for one in json.loads(capsys.readouterr().out)["entries"]]
    assert sorted(found) == [("init", "done"), ("init", "failed"), ("key new", "done")]
