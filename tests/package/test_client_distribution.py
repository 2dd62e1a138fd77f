"""hamgr-client in a fresh virtual environment, without the daemon and its libraries."""

from __future__ import annotations

import subprocess
import tomllib
from pathlib import Path

import pytest
from manual.image import SOURCE
from manual.reader import Reader
from scripted_nodes import three_nodes

from hamgr.cli.parser import parser_for
from hamgr.cli.target import OF_THE_CLIENT
from hamgr.machine.arguments import commands_of
from package.supplies import run

IMPORTED_LATE = ("hamgr.cli.history", "hamgr.cli.fences.live", "hamgr.cli.fences.junit", "hamgr.config.toml")


def test_it_asks_for_the_same_libraries_as_hamgr() -> None:
    files = (SOURCE / where / "pyproject.toml" for where in (".", "packaging/client"))
    full, small = (tomllib.loads(file.read_text())["project"] for file in files)
    assert set(small["dependencies"]) < set(full["dependencies"])
    for table in ("optional-dependencies", "scripts"):
        assert small[table] == {name: full[table][name] for name in small[table]}


@pytest.mark.timeout(600)
@pytest.mark.manual("docs/remote.md", "Install the client")
def test_it_works_by_itself(page: Reader, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(SOURCE)
    monkeypatch.setenv("PIP_COMPILE", "0")
    run("sh", "-ec", page.take().text.replace("~", str(tmp_path)))
    programs = tmp_path / "hamgr-client/bin"
    (packages,) = tmp_path.glob("hamgr-client/lib/*/site-packages")
    installed = {one.name.partition("-")[0] for one in packages.glob("*.dist-info")} - {"pip", "setuptools"}
    assert installed - {"typing_extensions"} == {"hamgr_client", "grpcio", "protobuf", "tomlkit"}
    assert (packages / "hamgr/py.typed").exists()

    commands = [commands_of(parser_for([]))[name] for name in OF_THE_CLIENT]
    functions = [one.get_default("remote_command") or one.get_default("hamgr_command") for one in commands]
    modules = [*(one.partition(":")[0] for one in functions), *IMPORTED_LATE]
    run(programs / "python", "-Ic", f"import {', '.join(modules)}")

    def hamgr(*words: str) -> str:
        environment = {"HOME": str(tmp_path)}
        done = subprocess.run([programs / "hamgr", *words], env=environment, capture_output=True, text=True)
        return done.stdout + done.stderr

    with three_nodes(tmp_path / "tls") as nodes:
        assert "logged in" in hamgr("login", nodes["a"].address, f"{tmp_path}/tls/anna.pem")
        assert hamgr("--cluster", "office", "takeover", "web", "--node", "a") == "moved\n"
        assert "group web is" in hamgr("clusters")
    assert "name a cluster" in hamgr("status")
    example = str(SOURCE / "docs/example.toml")
    assert "then serves on b" in hamgr("what-if", "--file", example, "power-off a")
    assert "only hamgr-client is installed" in hamgr("check")
    assert "only hamgr-client is installed" in hamgr("--cluster", "office", "rehearse")
    assert "install-units" not in hamgr("--help")

    run(programs / "pip", "install", "./packaging/client[web]")
    web = [f"hamgr.web.{file.stem}" for file in packages.glob("hamgr/web/[a-z]*.py")]
    run(programs / "python", "-Ic", f"import {', '.join(web)}")
