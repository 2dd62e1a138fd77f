"""The admin port of a real hamgrd through bad files, renewals and deaths."""

from __future__ import annotations

import os
import signal
import socket
from collections.abc import Iterator

import grpc
import pytest
from real_port import PATIENCE, Node, prepared, until

from hamgr.admin.push_warnings import warnings_here
from hamgr.cli.main import main
from hamgr.config.toml import load, parse
from hamgr.health.admin_port import cant_listen
from hamgr.v1 import admin_pb2 as pb


@pytest.fixture
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with prepared(tmp_path_factory.mktemp("port")) as node:
        yield node


def watching(node: Node, name: str = "viewer", past: int = 0) -> Iterator[pb.Event]:
    watch = node.stub(name).Watch(pb.WatchRequest(follow=True, past=past), timeout=PATIENCE)
    watch.initial_metadata()
    return watch


def end_of(watch: Iterator[pb.Event]) -> str:
    with pytest.raises(grpc.RpcError) as caught:
        list(watch)
    assert caught.value.code() is grpc.StatusCode.UNAVAILABLE
    return caught.value.details()


def test_each_fault_is_a_warning_until_it_is_repaired(node: Node, capsys: pytest.CaptureFixture[str]) -> None:
    def checked() -> str:
        assert main(["check", str(node.config), "--node", "a"]) == 0
        return capsys.readouterr().err

    def both_tell(text: str) -> None:
        until(lambda: text in node.warnings())
        assert text in checked()

    (node.here / "a.pem").unlink()
    with socket.create_server(("127.0.0.1", node.port)):
        node.start()
        both_tell("a.pem: found no readable file")
        node.sign("a", seconds=-60)
        both_tell("Address already in use")
    both_tell("a.pem expired")
    with pytest.raises(grpc.RpcError):
        node.describe()
    node.issue("a")
    until(lambda: node.describe() and not node.warnings())
    assert ": admin" not in checked()

    watch = watching(node, past=1000)
    assert any("no readable file" in event.text for event in watch)
    (node.here / "a.key").write_text("half a key")
    assert any("keeps its old certificate" in event.text for event in watch)
    assert node.describe()
    node.issue("a", "--days", "3")
    assert any("a.pem expires" in event.text for event in watch)

    assert node.stub("admin").Leave(pb.LeaveRequest(), timeout=PATIENCE).done
    end_of(watch)
    assert node.daemon.wait(PATIENCE) == 0
    assert "Traceback" not in node.read("log").decode()


def test_no_watcher_outlives_its_authority_or_its_daemon(node: Node) -> None:
    node.start()
    until(node.describe)
    watch = watching(node)
    for name in ("ca.pem", "ca.key"):
        (node.here / name).unlink()
    main(["tls", "ca", str(node.here)])
    node.issue("a")
    end_of(watch)
    node.issue("viewer", "--role", "viewer")
    until(node.describe)
    with pytest.raises(grpc.RpcError):
        node.describe("admin")

    os.kill(node.port_process(), signal.SIGKILL)
    until(lambda: b"hamgrd starts it again" in node.read("log") and node.describe() and not node.warnings())

    watch = watching(node)
    node.daemon.send_signal(signal.SIGSTOP)
    assert "does not answer; ask another node" in end_of(watch)
    node.daemon.send_signal(signal.SIGCONT)
    until(node.describe)
    node.daemon.kill()
    until(lambda: not cant_listen("127.0.0.1", node.port))


async def test_a_push_warns_of_a_key_that_others_can_read(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hamgr.admin.push_warnings.PATIENCE", PATIENCE)
    (node.here / "a.key").chmod(0o644)
    old = parse(node.config.read_bytes().partition(b"[admin]")[0], node.config)
    assert "a.key: found mode 0644" in "".join(await warnings_here(old, load(node.config), "a"))
