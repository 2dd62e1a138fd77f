"""A new node gets the files that the configuration names, and none that belong to one node."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.cli.setup.bundle import content_of, pack, unpack
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.progress import Progress
from hamgr.config.model import Config
from hamgr.config.toml import load
from hamgr.resources.kinds import RESOURCE_KINDS

TEXT = """
cluster = { name = "office", key_file = "@/key" }
link.lan.kind = "grpc"
node = { a.address.lan = "127.0.0.1", b.address.lan = "127.0.0.2" }
arbiter = { address = "127.0.0.9", identity = "@/etc/identity" }
tls = { ca = "@/ca", certificate = "@/etc/own.pem", key = "@/etc/own.key" }
alert.chat = { webhook = "https://127.0.0.1/", token_file = "@/token" }
health.disk.command = ["@/etc/script", "@/data", "@/etc/own.key", "@/etc/identity"]
[fence.a]
node = "a"
agent = "fence_hamgr_ssh"
options = { ip = "127.0.0.1", identity_file = "@/ssh", known_hosts = "@/hosts" }
"""
SHARED = ("key", "ca", "token", "ssh", "hosts", "etc/script", "etc/hamgr.toml")


@pytest.fixture
def config(tmp_path: Path) -> Config:
    (tmp_path / "etc").mkdir()
    for name in (*SHARED, "data", "etc/identity", "etc/own.pem", "etc/own.key", "b.pem", "b.key"):
        (tmp_path / name).write_text(name)
    (tmp_path / "etc/hamgr.toml").write_text(TEXT.replace("@", str(tmp_path)))
    return load(tmp_path / "etc/hamgr.toml", RESOURCE_KINDS)


def test_own_keys_and_data_stay_here(config: Config, tmp_path: Path) -> None:
    assert set(pack(config, b"", "b", None)) == {str(tmp_path / name) for name in SHARED}
    assert content_of(pack(config, b"", "b", tmp_path), tmp_path / "etc/own.key") == b"b.key"


def test_the_admin_ports_files_travel_as_those_of_the_links(config: Config, tmp_path: Path) -> None:
    config.path.write_text(config.path.read_text().replace("tls = {", 'admin = { listen = "0.0.0.0",'))
    test_own_keys_and_data_stay_here(load(config.path, RESOURCE_KINDS), tmp_path)


def test_files_keep_their_modes_and_overwrite_nothing(config: Config, tmp_path: Path) -> None:
    script = tmp_path / "etc/script"
    script.chmod(0o700)
    files = pack(config, config.path.read_bytes(), "b", None)
    script.unlink()
    (tmp_path / "ssh").write_text("mine")
    unpack(files, config, Progress(tmp_path))
    assert (script.read_text(), script.stat().st_mode & 0o777) == ("etc/script", 0o700)
    assert (tmp_path / "ssh").read_text() == "mine"
    config.key_file.write_text("mine")
    with pytest.raises(Failed, match="key exists already"):
        unpack(files, config, Progress(tmp_path))


def test_only_an_unfinished_setup_overwrites_its_files(tmp_path: Path) -> None:
    for content in (b"one", b"two"):
        Progress(tmp_path).write(tmp_path / "file", content)
    Progress(tmp_path).finish()
    with pytest.raises(Failed):
        Progress(tmp_path).write(tmp_path / "file", b"three")
    assert (tmp_path / "file").read_bytes() == b"two"


def test_a_file_from_a_closed_directory_is_private_on_the_new_node(config: Config, tmp_path: Path) -> None:
    config.path.parent.chmod(0o700)
    config.path.chmod(0o644)
    files = pack(config, config.path.read_bytes(), "b", None)
    config.path.unlink()
    unpack(files, config, Progress(tmp_path))
    assert config.path.stat().st_mode & 0o777 == 0o600


def test_the_administrators_own_copy_is_left_alone(tmp_path: Path) -> None:
    file = tmp_path / "secret"
    file.write_bytes(b"same")
    file.chmod(0o640)
    before = file.stat()
    Progress(tmp_path).write(file, b"same", 0o644)
    assert (file.stat().st_ino, file.stat().st_mode) == (before.st_ino, before.st_mode)
