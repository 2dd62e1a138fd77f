"""`hamgr login`, its files, and the options that choose a cluster."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from scripted_nodes import Node, issue, three_nodes

from hamgr.cli.main import main, on_this_node
from hamgr.cli.parser import parser_for
from hamgr.client import known_clusters, logins

Nodes = dict[str, Node]
Capture = pytest.CaptureFixture[str]


def test_the_files_are_private_and_logout_deletes_only_them(nodes: Nodes, tmp_path: Path) -> None:
    assert logins.load("office").nodes == {name: (node.address,) for name, node in nodes.items()}
    assert {path.stat().st_mode & 0o777 for path in (tmp_path / "config").rglob("*")} == {0o600, 0o700}
    assert [main(["logout", name]) for name in ("../clusters/office", "office", "office")] == [2, 0, 2]
    assert (list(logins.directory().iterdir()), (tmp_path / "anna.key").exists()) == ([], True)


def test_a_name_is_renewed_but_not_given_to_another_cluster(nodes: Nodes, tmp_path: Path) -> None:
    assert main(["login", nodes["c"].address, str(tmp_path / "anna.pem")]) == 0
    with three_nodes(tmp_path / "other") as others:
        words = ["login", others["a"].address, str(tmp_path / "other/anna.pem")]
        assert [main(words), main([*words, "--name", "shop"])] == [2, 0]
    assert known_clusters() == ["office", "shop"]


def test_login_says_what_is_wrong_with_the_files(nodes: Nodes, tmp_path: Path, capsys: Capture) -> None:
    anna, stranger = tmp_path / "anna.pem", issue(tmp_path / "other", "eve", "--role=admin")
    for words, text in (
        ([tmp_path / "none.pem"], "your certificate is missing"),
        ([tmp_path / "anna.key"], "is not your certificate"),
        ([anna, "--key", tmp_path / "a.key"], "is not the key of"),
        ([issue(tmp_path, "old", "--role=admin", days=-0.5)], "expired on"),
        ([stranger], "has a certificate from another authority"),
        ([stranger, "--ca", tmp_path / "ca.pem"], "eve.pem is from another authority"),
    ):
        assert main(["login", nodes["a"].address, *map(str, words)]) == 1
        assert text in capsys.readouterr().err


def test_a_mistake_in_the_file_is_named(nodes: Nodes, capsys: Capture) -> None:
    file = logins.file_of("office")
    good = file.read_text()
    for old, new, text in (
        ("version = 1", "version = 2", "needs a newer hamgr"),
        ("[nodes]", "[node]", 'found "node", allowed the keys'),
        ("[nodes]", "[nodes", "line 8"),
        ('"user.key"', "3", "key: found"),
        (nodes["a"].address, "127.0.0.1:99999", "nodes.a: found"),
    ):
        file.write_text(good.replace(old, new))
        assert main(["--cluster", "office", "status"]) == 2
        assert text in capsys.readouterr().err.partition(str(file))[2]


def test_thirty_clusters_get_a_line_each_also_when_one_is_broken(nodes: Nodes, capsys: Capture) -> None:
    for number in range(29):
        shutil.copytree(logins.directory() / "office", logins.directory() / f"shop{number}")
    capsys.readouterr()
    assert main(["clusters"]) == 1
    assert capsys.readouterr().out.count("group web is unknown\n") == 30
    logins.file_of("office").write_text("")
    assert main(["clusters", "--json"]) == 2
    assert [one["answers"] for one in json.loads(capsys.readouterr().out)["clusters"]] == [False] + [True] * 29


def test_what_has_no_meaning_over_the_network_is_refused(nodes: Nodes, capsys: Capture) -> None:
    for text, lines in {
        "name the node": ("standby", "standby local", "online", "takeover web", "cleanup web"),
        "name it with --via": ("key reload", "quorum override --yes"),
        "name the file": ("config push",),
        "on this machine only": ("check", "resource kinds"),
        "run it there": ("key activate 2", "arbiter explain"),
        "does not go with": ("status --socket x",),
        "no address of node z": ("links --via z",),
    }.items():
        for line in lines:
            assert main([*line.split(), "--cluster", "office"]) == 2
            assert text in capsys.readouterr().err


def test_the_variable_does_not_redirect_programs_on_a_node(nodes: Nodes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HAMGR_CLUSTER", "office")
    assert (main(["status"]), on_this_node(["status"])) == (0, 1)
    monkeypatch.setenv("HAMGR_REPORTER", "a")  # as for an alert's program
    assert main(["status"]) == 1


def test_older_command_lines_keep_their_meaning() -> None:
    parse = parser_for([]).parse_args
    assert parse(["--c", "f", "status"]).config == Path("f")
    assert parse(["status", "--c"]).check
    for line in ("--cluster x setup", "setup --cluster x", "setup --cl x"):
        assert (parse(line.split()).cluster, parse(line.split()).remote) == ("x", "")
    with pytest.raises(SystemExit, match="0"):
        parse(["--v"])


def test_a_status_imports_nothing_slow(nodes: Nodes) -> None:
    script = "import sys; from hamgr.cli.main import main; main(['--cluster=office', 'status']); print(*sys.modules)"
    output = subprocess.check_output([sys.executable, "-c", script], text=True)
    assert output.startswith("office: ")
    assert not {"hamgr.config.model", "hamgr.core.messages", "cryptography", "tomlkit"} & set(output.split())
