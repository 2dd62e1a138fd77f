"""Who gets an answer from hamgr-web, and which options it refuses."""

from __future__ import annotations

import asyncio
import base64
import io
import socket
import sys
import threading
from pathlib import Path

import pytest
from aiohttp import ClientError, test_utils

from hamgr.web.access import MOST_WAITING_OF_ONE_ADDRESS, Access, Logins, ThisMachine
from hamgr.web.feed import Feed
from hamgr.web.main import main
from hamgr.web.passwords import Hashed, read_users, write_users
from hamgr.web.server import Routes

PATHS = ("/", "/main.js", "/metrics", "/events")
PASSWORD = "pässword: long"


def served(access: Access) -> test_utils.TestClient:
    return test_utils.TestClient(test_utils.TestServer(Routes(Feed({}), access).application()))


def login(name: str, password: str = PASSWORD) -> dict[str, str]:
    return {"Authorization": f"Basic {base64.b64encode(f'{name}:{password}'.encode()).decode()}"}


@pytest.fixture(autouse=True)
def environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """`main` sets this variable, and later tests must not inherit it."""
    monkeypatch.setenv("SSL_CERT_FILE", "")


@pytest.fixture
def users(tmp_path: Path) -> Path:
    write_users(tmp_path / "users", {"ann": Hashed.of(PASSWORD.encode(), rounds=1)})
    return tmp_path / "users"


async def test_without_a_login_only_this_machines_names_get_an_answer() -> None:
    async with served(ThisMachine()) as client:
        for path in PATHS:
            for host in ("localhost", "LOCALHOST:8000", "127.0.0.1:5416", "[::1]:5416"):
                assert (await client.get(path, headers={"Host": host})).status == 200
            for host in ("other.test", "localhost.other.test", "127.0.0.1.other.test:5416", "other.test@localhost"):
                assert (await client.get(path, headers={"Host": host})).status == 421
            assert (await client.post(path)).status == 405


async def test_each_path_needs_the_right_password(users: Path) -> None:
    async with served(Logins(users)) as client:
        for path in PATHS:
            assert (await client.get(path, headers=login("ann"))).status == 200
            for wrong in ({}, login("ann", ""), login("ann", "wrong"), {"Authorization": "Basic ä"}):
                assert (await client.get(path, headers=wrong)).status == 401
        assert (await client.get("/", headers=login("bob"))).status == 401


async def test_a_new_password_ends_the_old_one_and_its_open_page(users: Path) -> None:
    async with served(Logins(users)) as client:
        stream = await client.get("/events", headers=login("ann"))
        write_users(users, {"ann": Hashed.of(b"another", rounds=1)})
        assert (await client.get("/", headers=login("ann"))).status == 401
        assert (await client.get("/", headers=login("ann", "another"))).status == 200
        with pytest.raises(ClientError):
            await stream.read()
        users.write_text("damaged")
        assert (await client.get("/", headers=login("ann", "another"))).status == 401


async def test_only_a_few_logins_wait_for_their_check(users: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    go_on = threading.Event()
    monkeypatch.setattr(Hashed, "matches", lambda *_: not go_on.wait(60))
    async with served(Logins(users)) as client:
        tries = [client.get("/", headers=login("ann", "wrong")) for _ in range(MOST_WAITING_OF_ONE_ADDRESS + 1)]
        first, *others = asyncio.as_completed(tries)
        assert (await first).status == 429
        go_on.set()
        assert {(await one).status for one in others} == {401}


async def test_a_client_that_gave_up_needs_no_second_slow_check(users: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    logins, request = Logins(users), test_utils.make_mocked_request("GET", "/", login("ann"))
    first = asyncio.create_task(logins.check(request))
    await asyncio.sleep(0)
    first.cancel()
    await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()})
    monkeypatch.delattr(Hashed, "matches")
    await logins.check(request)


def test_the_password_command_stores_only_a_hash(users: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for typed, code in (("short", 2), (PASSWORD, 0)):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(f"{typed}\r\n".encode())))
        assert main(["--users", str(users), "password", "bob"]) == code
    assert main(["password", "ann", "--delete", "--users", str(users)]) == 0
    assert {name: one.matches(PASSWORD.encode()) for name, one in read_users(users).items()} == {"bob": True}
    assert (PASSWORD in users.read_text(), users.stat().st_mode & 0o777) == (False, 0o600)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--listen 0.0.0.0:0", "Add --certificate, --key, --users"),
        ("--listen [::]:0 --users users", "Add --certificate, --key"),
        ("--listen 0.0.0.0:0 --certificate plain --key plain", "Add --users"),
        ("--key plain", "needs both"),
        ("--certificate plain --key plain", "must be a certificate"),
        ("--users absent", "absent: No such file"),
        ("--users plain", "plain, line 1"),
        ("--all", "hamgr login"),
        ("--cluster office", "hamgr login"),
        ("password a:b --users users", "name may have"),
        ("password bob --delete --users users", "has no user bob"),
    ],
)
def test_a_mistake_gets_one_line(
    options: str, message: str, users: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(users.parent)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(users.parent))
    monkeypatch.setattr("hamgr.web.server.serve", lambda *_: pytest.fail("it began to serve"))
    Path("plain").write_text("ann:Secret\n")
    assert main(options.split()) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert message in line
    assert "Secret" not in line


def test_a_busy_port_or_a_missing_library_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        options = ["--socket", str(tmp_path / "none"), "--listen", f"127.0.0.1:{taken.getsockname()[1]}"]
        assert main(options) == 1
        assert "Address already in use" in capsys.readouterr().err
        monkeypatch.setitem(sys.modules, "aiohttp", None)
        assert main(options) == 2
        assert "the extra [web]" in capsys.readouterr().err
