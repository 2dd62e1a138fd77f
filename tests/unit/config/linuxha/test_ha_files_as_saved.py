"""Heartbeat's files as editors save them, and files that can't be meant."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from hadir import TWO_NODES, ha_dir, mistakes, notes, read

from hamgr.links.keys import load_keys

FILES = ("ha.cf", "haresources", "authkeys")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
@pytest.mark.parametrize(("blank", "end"), [(" ", "\r"), ("\u00a0", "\r\n")])
def test_they_mean_the_same_as_clean_files(tmp_path: Path, encoding: str, blank: str, end: str) -> None:
    ha_dir(tmp_path, TWO_NODES, "a 10.0.0.100 \\ \n  nginx\n")
    clean = read(tmp_path)[0], load_keys(tmp_path / "authkeys")
    for file in (tmp_path / name for name in FILES):
        text = f"{file.read_text()}# “Büro”\n"
        file.write_bytes(text.replace(" ", blank).replace("\n", end).encode(encoding))
    assert (read(tmp_path)[0], load_keys(tmp_path / "authkeys")) == clean


@pytest.mark.parametrize(
    ("line", "encoding", "sign"),
    [
        ("node db–3", "utf-8", "a hyphen"),
        ("node db–3", "cp1252", "a hyphen"),
        ("cluster “x”", "utf-8", "curly quote"),
        ("logfile /büro", "cp1252", "Latin-1"),
        ("\x1b[2Jnode c", "utf-8", "U+001B"),
    ],
)
def test_an_odd_sign_is_named_with_its_line(tmp_path: Path, line: str, encoding: str, sign: str) -> None:
    (ha_dir(tmp_path, "") / "ha.cf").write_text(TWO_NODES + line, encoding)
    (found,) = mistakes(tmp_path)
    assert found.startswith("ha.cf: line 5")
    assert sign in found
    assert found.isprintable()


def test_a_password_keeps_its_odd_sign_and_gets_a_warning(tmp_path: Path) -> None:
    ipmi = "stonith_host * external/ipmi a 10.0.9.21 me hunter–2"
    config, draft = read(ha_dir(tmp_path, TWO_NODES + ipmi, authkeys="auth 1\n1 sha1 hunter–3"))
    assert config.fence_devices[-1].options["password"] == "hunter–2"
    assert ["U+2013" in note and "hunter" not in note for note in notes(draft)] == [True, True]


@pytest.mark.parametrize("name", FILES)
def test_a_file_that_does_not_end_is_refused(tmp_path: Path, name: str) -> None:
    (file := ha_dir(tmp_path, TWO_NODES) / name).unlink()
    os.mkfifo(file, 0o600)
    assert "does not end" in mistakes(tmp_path)[0]
    file.unlink()
    file.symlink_to("/dev/zero")
    assert "more than 1048576 bytes" in mistakes(tmp_path)[0]


@pytest.mark.parametrize(
    ("name", "each", "limit"),
    [
        ("ha.cf", "node {:x}\n", "more than 16 nodes"),
        ("ha.cf", "{:x} ", "up to 2000 words"),
        ("ha.cf", "{:x}\n", "100 mistakes"),
        ("haresources", "a {:x}\n", "up to 10000 words"),
    ],
)
def test_a_huge_file_is_refused_with_its_limit(tmp_path: Path, name: str, each: str, limit: str) -> None:
    (ha_dir(tmp_path, TWO_NODES) / name).write_text("".join(map(each.format, range(100_000))))
    assert limit in mistakes(tmp_path)[-1]
