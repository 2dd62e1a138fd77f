"""`hamgr install-units` into a directory. tests/package has systemd start the units that it writes."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from hamgr.cli import unit_text
from hamgr.cli.main import main

CONTRIB = Path(__file__).parents[3] / "contrib"
HAMGRD = Path(sys.executable).with_name("hamgrd")


def install(directory: Path, *options: str) -> int:
    return main(["install-units", "--directory", str(directory), *options])


def copy_from_contrib(directory: Path, old: str, new: str) -> Path:
    unit = directory / "hamgrd.service"
    unit.write_text((CONTRIB / unit.name).read_text().replace(old, new))
    return unit


def test_the_units_run_the_programs_of_this_installation(tmp_path: Path) -> None:
    assert install(tmp_path) == 0
    assert f"\nExecStart={HAMGRD} --config /etc/hamgr/hamgr.toml\n" in (tmp_path / "hamgrd.service").read_text()
    assert f"\nExecStart={HAMGRD.parent}/hamgr-arbiter run\n" in (tmp_path / "hamgr-arbiter.service").read_text()


def test_a_second_run_changes_nothing(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    install(tmp_path, "--node", "a")
    capsys.readouterr()
    assert install(tmp_path, "--json") == 0
    assert json.loads(capsys.readouterr().out) == {"done": True, "text": "the units are up to date"}


def test_arguments_stay_until_others_are_given(tmp_path: Path) -> None:
    unit = copy_from_contrib(tmp_path, "--config /etc/hamgr/hamgr.toml", "--ha-dir /etc/ha.d --debug")
    assert install(tmp_path) == 0
    assert f"={HAMGRD} --ha-dir /etc/ha.d --debug\n" in unit.read_text()
    assert main(["--config", "/srv/my $1 %.toml", "install-units", "--directory", str(tmp_path), "--node", "b"]) == 0
    assert f'={HAMGRD} --debug --config "/srv/my $$1 %%.toml" --node b\n' in unit.read_text()


@pytest.mark.parametrize(
    ("old", "new"),
    [("dbus.service", "drbd.service"), ("LimitRTPRIO=99\n", ""), ("ExecStart=", "ExecStart=/usr/bin/taskset 1 ")],
)
def test_an_edited_unit_is_replaced_only_by_force(tmp_path: Path, old: str, new: str) -> None:
    unit = copy_from_contrib(tmp_path, old, new)
    edited = unit.read_text()
    assert install(tmp_path) == 1
    assert [file.read_text() for file in tmp_path.iterdir()] == [edited]
    assert install(tmp_path, "--force") == 0
    assert unit.read_text() == unit_text.unit(HAMGRD)
    assert (tmp_path / "hamgrd.service.previous").read_text() == edited


def test_a_masked_unit_stays_masked(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "hamgrd.service").symlink_to("/dev/null")
    assert install(tmp_path) == 1
    assert "systemctl unmask hamgrd" in capsys.readouterr().err
    assert (tmp_path / "hamgrd.service").is_symlink()


def test_a_directory_that_is_a_file_gives_one_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "file").touch()
    assert install(tmp_path / "file") == 1
    assert capsys.readouterr().err.endswith(f"can't install the units in {tmp_path}/file: Not a directory\n")


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="no systemd-analyze (systemd)")
def test_systemd_finds_a_program_in_a_directory_with_blanks_and_percent_signs(tmp_path: Path) -> None:
    program = tmp_path / "100%n of it" / "hamgr-arbiter"
    program.parent.mkdir()
    program.touch(0o755)
    unit = tmp_path / "hamgr-arbiter.service"
    unit.write_text(unit_text.unit(program))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
    assert done.returncode == 0
    assert unit.name not in done.stderr
