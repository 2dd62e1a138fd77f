"""Every installed command ends with one line and a true exit code, whatever happens to its input and output."""

from __future__ import annotations

import io
import os
import pkgutil
import pty
import signal
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from hamgr.machine import terminal
from hamgr.machine.entry_point import run_command

BIN = Path(sys.executable).parent
SCRIPTS = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]["scripts"]


def printing(text: str, code: int = 0) -> int:
    def main() -> int:
        print(text, flush=True)
        return code

    return run_command("it", main)


@pytest.mark.parametrize("name", SCRIPTS)
def test_every_installed_command_runs_under_the_guard(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def reached() -> None:
        raise SystemExit("guarded")

    monkeypatch.setattr("hamgr.machine.entry_point._open_what_is_closed", reached)
    monkeypatch.setattr("hamgr.daemon.hurry", lambda: None)
    monkeypatch.setattr(sys, "argv", [name, "--help"])
    with pytest.raises(SystemExit, match="guarded"):
        pkgutil.resolve_name(SCRIPTS[name])()


@pytest.mark.parametrize("name", ["hamgrd", "hamgr-arbiter", "fence_hamgr_null"])
def test_a_full_disk_is_one_line(name: str) -> None:
    with open("/dev/full", "w") as full:
        done = subprocess.run([BIN / name, "--help"], stdout=full, stderr=subprocess.PIPE, text=True, timeout=60)
    assert (done.returncode, done.stderr) == (1, f"{name}: can't write the output: No space left on device\n")


def test_a_full_standard_error_leaves_the_exit_code() -> None:
    with open("/dev/full", "w") as full:
        assert subprocess.run([BIN / "hamgr", "nonsense"], stderr=full, timeout=60).returncode == 2


@pytest.mark.parametrize("code", [0, 1, 2])
def test_a_reader_that_leaves_does_not_change_the_exit_code(code: int, monkeypatch: pytest.MonkeyPatch) -> None:
    reading, writing = os.pipe()
    os.close(reading)
    with open(writing, "w") as pipe:
        monkeypatch.setattr(sys, "stdout", pipe)
        assert printing("text", code) == code


def test_text_is_spelled_out_where_a_terminal_would_obey_it_or_lacks_a_letter(monkeypatch: pytest.MonkeyPatch) -> None:
    written = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(written, "latin-1"))
    assert printing("\x1b[2J\r\x9b\tŁó b\udcfcro") == 0
    assert written.getvalue() == b"\\x1b[2J\\r\\x9b\t\\u0141\xf3 b\\xfcro\n"


def test_an_error_without_a_file_names_its_place(capsys: pytest.CaptureFixture[str]) -> None:
    assert run_command("it", lambda: os.write(-1, b"")) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("it: Bad file descriptor (at ")
    assert "test_entry_point.py:" in line


def test_a_document_stays_utf8_in_any_locale(monkeypatch: pytest.MonkeyPatch) -> None:
    written = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(written, "latin-1"))
    run_command("it", lambda: terminal.write_document("Łódź") or 0)
    assert written.getvalue().decode() == "Łódź"


@pytest.mark.parametrize(
    ("command", "code"), [("hamgr --socket none fence ack b", 130), ("fence_hamgr_manual -o off -n b", 1)]
)
def test_ctrl_c_at_a_prompt_is_one_line(command: str, code: int, tmp_path: Path) -> None:
    name, *words = command.split()
    ours, theirs = pty.openpty()
    # A background job inherits an ignored SIGINT.
    start = ["env", "--default-signal=INT", BIN / name, *words]
    with subprocess.Popen(start, stdin=theirs, stderr=subprocess.PIPE, cwd=tmp_path) as asking:
        try:
            said = b""
            while not (b"Type " in said and said.endswith(b": ")):
                said += (more := asking.stderr.read1())
                assert more, said
            asking.send_signal(signal.SIGINT)
            os.write(ours, b"\n")  # Python notices a signal that comes just before its read only after that read
            assert asking.wait(60) == code
        finally:
            os.close(ours)
            os.close(theirs)
        (line,) = asking.stderr.read().splitlines()
    assert line.endswith(b": interrupted")
