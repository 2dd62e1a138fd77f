"""The arbiter's part of setup: its host enrols the nodes, and each node fetches its own certificate there."""

from __future__ import annotations

import json
import socket
import time
from contextlib import suppress
from typing import Any

from hamgr.arbiter_session.joining import NotReached, Refused
from hamgr.cli.join import fetch_identity
from hamgr.cli.setup import services
from hamgr.cli.setup.channel import Message
from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.invitation import POLL
from hamgr.cli.setup.progress import Progress
from hamgr.config.addresses import split_port
from hamgr.config.model import DEFAULT_ARBITER_TLS_PORT, DEFAULT_JOIN_PORT, Config
from hamgr.links.identity import IdentityError, read_identity
from hamgr.links.token import parse_token

PATIENCE = 60.0
"""Seconds for the arbiter's start."""
CONNECT = 5.0

_FOR_IPV6 = f'tls_listen = "[::]:{DEFAULT_ARBITER_TLS_PORT}"\njoin_listen = "[::]:{DEFAULT_JOIN_PORT}"\n'


def enrol(cluster: str, address: str, hello: Message, progress: Progress) -> str:
    """On the arbiter's host, which has this address. Returns the token for the nodes. Raises Failed."""
    if hello["founding"] and not _listens(address, DEFAULT_ARBITER_TLS_PORT):
        _start(address, progress)
    if not hello["known"] and any(one["cluster"] == cluster and one["votes"] for one in _arbiter("list")):
        raise Failed(
            f"this arbiter serves a cluster named {cluster} already. Give the new cluster another name. If the old one"
            f" is gone for good, run `hamgr-arbiter forget {cluster}` here"
        )
    nodes = [hello["inviter"], *hello["nodes"]] if hello["founding"] else hello["nodes"]
    options = [*(f"--node={node}" for node in nodes), *(f"--address={one}" for one in hello["arbiters"])]
    (enrolled,) = _arbiter("enroll", cluster, f"--valid={hello['seconds_left'] + 1:.0f}s", *options)
    return str(enrolled["token"])


def _arbiter(*words: str) -> list[Any]:
    return [json.loads(line) for line in services.run(services.program("hamgr-arbiter"), *words, "--json").splitlines()]


def _start(address: str, progress: Progress) -> None:
    if ":" in address and not (file := progress.directory / "arbiter.toml").exists():
        progress.write(file, _FOR_IPV6.encode(), 0o644)
    daemon = services.daemon("hamgr-arbiter")
    daemon.start()
    deadline = time.monotonic() + PATIENCE
    while not _listens(address, DEFAULT_ARBITER_TLS_PORT):
        if daemon.has_ended() or time.monotonic() > deadline:
            raise Failed(
                f"hamgr-arbiter does not listen on {address}, port {DEFAULT_ARBITER_TLS_PORT}. See {daemon.log}"
            )
        time.sleep(POLL)
    daemon.keep()


def _listens(address: str, port: int) -> bool:
    with suppress(OSError), socket.create_connection((address, port), CONNECT):
        return True
    return False


def get_identity(config: Config, node: str, token: str) -> None:
    """On a node. Raises Failed."""
    if config.arbiter is None or (path := config.arbiter.identity) is None:
        return
    key = ""
    with suppress(IdentityError):
        # The arbiter accepts a token a second time only with the same key.
        had = read_identity(path)
        key = had.key if (had.cluster, had.node) == (config.spec.name, node) else ""
    try:
        identity = fetch_identity(parse_token(token), node, path, key)
    except Refused as refusal:
        raise Failed(f"the arbiter refused {node}: {refusal}") from None
    except NotReached as error:
        raise Failed(f"{node} can't reach the arbiter ({error}). Check the firewall, and run setup again") from None
    if not any(_listens(*place) for place in config.arbiter.places):
        port = split_port(identity.sessions[0])[1]
        raise Failed(
            f"{node} can't reach the arbiter's TCP port {port}. Check the firewall, and [arbiter] in {config.path}"
        )
    say(f"Wrote {path}.")
