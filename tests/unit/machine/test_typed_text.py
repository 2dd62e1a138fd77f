"""The reader of the files that people type."""

from __future__ import annotations

import os
import subprocess
import threading
from pathlib import Path

import pytest

from hamgr.machine import text
from hamgr.machine.text import TextError

CLEAN = "# Büro\nname = “x”\n"


def saved(folder: Path, content: bytes) -> Path:
    (folder / "file").write_bytes(content)
    return folder / "file"


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252"])
def test_every_way_to_save_a_file_gives_the_same_text(tmp_path: Path, encoding: str, end: str) -> None:
    assert text.read_text(saved(tmp_path, CLEAN.replace("\n", end).encode(encoding))) == CLEAN


def test_a_line_in_latin1_does_not_spoil_the_lines_in_utf8() -> None:
    assert text.decode("ü\n".encode() + "ü\n".encode("latin-1"), Path("f")) == "ü\nü\n"


def test_damaged_utf16_is_refused_with_its_line() -> None:
    with pytest.raises(TextError, match=r"^f: line 3: found damaged UTF-16"):
        text.decode(CLEAN.encode("utf-16") + b"x", Path("f"))


def test_a_password_keeps_its_blanks_and_signs(tmp_path: Path) -> None:
    assert text.read_password(saved(tmp_path, "\ufeff “a\u00a0b” \r\nmore".encode())) == " “a\u00a0b” "


def test_a_password_in_latin1_is_refused_and_not_shown(tmp_path: Path) -> None:
    file = saved(tmp_path, b"s\xfcsame\n")
    with pytest.raises(TextError) as refused:
        text.read_password(file)
    assert str(refused.value) == (
        f"{file}: line 1: found a character that is not UTF-8 (Latin-1?), allowed text that is saved as UTF-8"
    )


def test_signs_of_a_word_processor_are_replaced_or_named() -> None:
    assert text.plain("“a”\u00a0‘b’\u200b–c ü") == "\"a\" 'b'-c ü"
    assert text.odd_sign("ü“") == ("a curly quote (U+201C)", 'a straight quote (")')
    assert text.odd_sign("ü") is None


def test_the_limit_is_exact(tmp_path: Path) -> None:
    assert len(text.read_bytes(saved(tmp_path, b"x" * 1024), 1024)) == 1024
    with pytest.raises(TextError, match="at most 1 KiB"):
        text.read_bytes(saved(tmp_path, b"x" * 1025), 1024)


def test_files_that_do_not_end_are_refused(tmp_path: Path) -> None:
    with pytest.raises(TextError, match="at most 1 MiB"):
        text.read_bytes(Path("/dev/zero"))
    os.mkfifo(fifo := tmp_path / "fifo")
    with pytest.raises(TextError, match="does not end"):
        text.read_bytes(fifo)
    with open(fifo, "r+b", buffering=0) as writer:
        writer.write(b"begun")
        with pytest.raises(TextError, match="does not end"):
            text.read_bytes(fifo)


def test_a_fifo_that_ends_is_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(text, "SPECIAL_FILE_SECONDS", 60)
    os.mkfifo(fifo := tmp_path / "fifo")
    threading.Thread(target=fifo.write_bytes, args=(b"all",), daemon=True).start()
    assert text.read_bytes(fifo) == b"all"


@pytest.mark.parametrize(("command", "content"), [("sleep 0.5; echo late", b"late\n"), ("true", b"")])
def test_a_pipeline_may_take_its_time(command: str, content: bytes) -> None:
    with subprocess.Popen(["sh", "-c", command], stdout=subprocess.PIPE) as writer:
        assert writer.stdout is not None
        assert text.read_bytes(Path(f"/dev/fd/{writer.stdout.fileno()}")) == content
