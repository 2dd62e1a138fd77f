"""Keys, identities, tokens and certificates that went through an editor reach their users unchanged."""

from __future__ import annotations

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from hamgr.alerts import deliver
from hamgr.links.identity import Identity, IdentityError, read_identity, write_identity
from hamgr.links.issuing import new_authority, public_pem
from hamgr.links.keys import load_keys
from hamgr.links.token import Token, new_secret, parse_token
from hamgr.machine.text import read_pem
from hamgr.machine.trust import trusting

every_encoding = pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])


def saved(folder: Path, text: str, encoding: str = "utf-8") -> Path:
    file = folder / "secret"
    file.write_text(text, encoding, newline="\r\n")
    file.chmod(0o600)
    return file


@every_encoding
def test_a_key_file(tmp_path: Path, encoding: str) -> None:
    clean = load_keys(saved(tmp_path, f"1 hmac-sha256 {'ab' * 32}\n"))
    assert load_keys(saved(tmp_path, f"# Büro\n1\u00a0HMAC–SHA256 {'AB' * 32}\n", encoding)) == clean


@every_encoding
def test_an_identity(tmp_path: Path, encoding: str) -> None:
    identity = Identity("office", "a", "certificate", "key", "authorities", "ab" * 32, 1.0)
    write_identity(tmp_path / "clean", identity)
    assert read_identity(saved(tmp_path, (tmp_path / "clean").read_text().replace('"', "”"), encoding)) == identity
    with pytest.raises(IdentityError):
        read_identity(saved(tmp_path, "[" * 100_000, encoding))


@every_encoding
def test_a_certificate(tmp_path: Path, encoding: str) -> None:
    pem = public_pem(new_authority("test")[0])
    file = saved(tmp_path, pem.decode().replace("\n", "\u00a0\n  "), encoding)
    assert read_pem(file) == pem
    assert len(trusting(str(file)).get_ca_certs()) == 1
    with pytest.raises(OSError, match="found no certificate"):
        trusting(str(saved(tmp_path, "", encoding)))


def test_a_join_token_from_a_mail() -> None:
    token = Token("office", ("127.0.0.1:1",), bytes(32), new_secret())
    assert parse_token(f"\ufeff“{str(token)[:50]}\r\n  {str(token)[50:]}”\u00a0") == token


def post(port: int, token: Path, monkeypatch: pytest.MonkeyPatch) -> int:
    to = {"url": f"http://127.0.0.1:{port}/", "headers": {}, "token_file": str(token), "secret_file": ""}
    monkeypatch.setenv("HAMGR_DELIVERY", json.dumps({"way": "webhook", "to": to, "json": {}, "timeout": 60}))
    return deliver.main()


def test_the_token_of_a_webhook(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    got = []

    class Hook(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            got.append(self.headers["Authorization"])
            self.send_response_only(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Hook) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        assert post(server.server_port, saved(tmp_path, "sesame\n", "utf-16"), monkeypatch) == 0
        assert got == ["Bearer sesame"]
        assert post(server.server_port, file := saved(tmp_path, "“sesame”\n"), monkeypatch) == 1
    assert capsys.readouterr().err == f'{file}: line 1: found a curly quote (U+201C), allowed a straight quote (")\n'
