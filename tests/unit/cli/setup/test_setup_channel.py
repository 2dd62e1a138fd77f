"""Only the holder of the token gets files, and only while the invitation lasts."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace

import pytest

from hamgr.cli.setup import channel
from hamgr.cli.setup.channel import Client
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.invitation import ARBITER, STILL_THERE, Invitation
from hamgr.config.addresses import split_port
from hamgr.links.token import Token

FILES = {"/key": {"content": "x" * 3_000_000, "mode": 0o600}}


@pytest.fixture
def invitation() -> Invitation:
    return Invitation("a", {"b": FILES, "c": {}}, ends=100, founding=True, has_run=False, clock=lambda: 0)


@pytest.fixture
def token(invitation: Invitation) -> Iterator[Token]:
    with channel.serving("office", ["127.0.0.1"], 0, invitation.answer) as found:
        yield channel.read_token(channel.token_text(found))


def fetch(token: Token, node: str = "b", machine: str = "one") -> object:
    return Client(token).ask("fetch", node=node, machine=machine)["files"]


def test_one_machine_fetches_a_name_as_often_as_it_needs(token: Token) -> None:
    assert fetch(token) == fetch(token) == FILES
    with pytest.raises(Failed, match="another machine has joined as b"):
        fetch(token, machine="two")


@pytest.mark.parametrize(("part", "said"), [("secret", "token is wrong"), ("authority", "does not match")])
def test_a_mistyped_token_gets_nothing_and_uses_nothing_up(token: Token, part: str, said: str) -> None:
    with pytest.raises(Failed, match=said):
        fetch(replace(token, **{part: getattr(token, part)[::-1]}), machine="two")
    assert fetch(token) == FILES


@pytest.mark.parametrize(("name", "value", "said"), [("ends", 0, "expired"), ("released", True, "used up")])
def test_a_token_ends(token: Token, invitation: Invitation, name: str, value: object, said: str) -> None:
    setattr(invitation, name, value)
    with pytest.raises(Failed, match=said):
        fetch(token)


def test_a_wrapped_token_is_read_and_a_cut_one_is_not_repeated(token: Token) -> None:
    text = channel.token_text(token)
    assert channel.read_token(f"{text[:80]}\r\n {text[80:]}") == token
    with pytest.raises(WrongUsage) as error:
        channel.read_token(text[:-5])
    assert text[20:40] not in str(error.value)


def test_idle_connections_and_long_requests_keep_no_node_out(token: Token) -> None:
    with ExitStack() as idle:
        for _ in range(channel.MOST_CONNECTIONS + 5):
            idle.enter_context(socket.create_connection(split_port(token.joining[0])))
        with pytest.raises(Failed):
            fetch(token, machine="x" * channel.LONGEST_REQUEST)
        assert fetch(token) == FILES


def test_a_node_that_failed_or_fell_silent_is_not_ready(token: Token, invitation: Invitation) -> None:
    for node in "bc":
        fetch(token, node)
        answer = Client(token).ask("ready", node=node, has_run=node == "b")
    assert answer == {"start": False, "has_run": True, "missing": []}
    Client(token).ask("failed", node="c", why="interrupted")
    assert invitation.missing() == ["c"]
    invitation.clock = lambda: STILL_THERE + 1
    assert invitation.missing() == ["b", "c"]
    invitation.arbiters = ["127.0.0.9"]
    assert invitation.missing() == [ARBITER]
