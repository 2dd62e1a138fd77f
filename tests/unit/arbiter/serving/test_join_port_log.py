"""Whatever strangers do at the port where nodes join, the log stays short."""

from __future__ import annotations

import contextlib
import os
import socket
import ssl
import struct
from collections.abc import Callable
from pathlib import Path

import pytest
from arbiter_host import token, write_config
from test_strangers import counted, running

from arbiter.serving.refusals import LOG_INTERVAL, Refusals
from hamgr.links.token import parse_token

Place = tuple[str, int]


def over_tls(place: Place, *requests: bytes) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection(place, 10) as plain, context.wrap_socket(plain) as connection:
        connection.recv(65536)
        for request in requests:
            connection.sendall(request)
        if requests:
            connection.recv(65536)


def garbage(place: Place) -> None:
    with socket.create_connection(place, 10) as one:
        one.sendall(os.urandom(300))
        one.recv(100)


def http(place: Place) -> None:
    with socket.create_connection(place, 10) as one:
        one.sendall(b"GET / HTTP/1.1\r\n\r\n")
        one.recv(100)


def hung_up(place: Place) -> None:
    with socket.create_connection(place, 10) as one:
        one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def half_closed(place: Place) -> None:
    with socket.create_connection(place, 10) as one:
        one.shutdown(socket.SHUT_WR)
        one.recv(100)


STRANGERS: tuple[Callable[[Place], None], ...] = (
    garbage,
    http,
    hung_up,
    half_closed,
    over_tls,
    lambda place: over_tls(place, b"no json\n"),
    lambda place: over_tls(place, b"[]\n"),
    lambda place: over_tls(place, b'{"do": 5}\n'),
    lambda place: over_tls(place, b'{"do": "renew"}\n'),
    lambda place: over_tls(place, b'{"do": "join", "cluster": "x", "node": "\\n", "request": "", "secret": "00"}\n'),
    lambda place: over_tls(place, b'{"do": "join", "cluster": "x", "node": "a", "request": "", "secret": "00"}\n'),
    lambda place: over_tls(place, b"x" * 40_000),
)


async def test_strangers_write_one_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path, log = write_config(tmp_path), tmp_path / "log"
    with running(path, log):
        host, _, port = parse_token(await token(path, capsys, "office")).joining[0].rpartition(":")
        before = log.read_text().count("\n")
        for _ in range(3):
            for stranger in STRANGERS:
                with contextlib.suppress(OSError):
                    stranger((host, int(port)))
        over_tls((host, int(port)), b'{"do": "last"}\n')
        await counted(path, "a request must be `join` or `renew`")
        lines = log.read_text().splitlines()[before:]
    assert len(lines) == 1, lines
    assert "joining: refused 1 time(s)" in lines[0]


def test_the_next_line_counts_what_was_not_told(caplog: pytest.LogCaptureFixture) -> None:
    now = [0.0]
    refusals = Refusals(lambda: now[0])
    for number in range(50):
        refusals.note("joining", f"node {number} is none", "192.0.2.1")
    now[0] = LOG_INTERVAL
    refusals.note("joining", "no TLS", "192.0.2.2")
    assert [record.getMessage() for record in caplog.records] == [
        "joining: refused 1 time(s), the last from 192.0.2.1: node 0 is none",
        "joining: refused 50 time(s), the last from 192.0.2.2: no TLS",
    ]
