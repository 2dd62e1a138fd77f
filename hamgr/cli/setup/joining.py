"""`hamgr setup --join`: this machine becomes a node, or the arbiter's host."""

from __future__ import annotations

import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from hamgr.cli.setup import bundle, enrolment, networks
from hamgr.cli.setup.channel import Client, Message
from hamgr.cli.setup.checks import try_devices
from hamgr.cli.setup.dialogue import Dialogue, say
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.invitation import ARBITER, POLL
from hamgr.cli.setup.progress import Progress
from hamgr.cli.setup.starting import HEARING, NewMember, refuse_a_member, show_status
from hamgr.config.model import DEFAULT_CONFIG, Config
from hamgr.config.toml import parse
from hamgr.fencing.trial import Hearing
from hamgr.links.token import Token
from hamgr.machine import hardware
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.state.store import DATABASE

LONGEST_REASON = 1000
"""Characters that the inviting node is told of a failure."""


def join(token: Token, dialogue: Dialogue, progress: Progress) -> None:
    client = Client(token)
    hello = client.ask("hello")
    if node := networks.own_name(hello["nodes"]):
        with _reported(client, node):
            config = _become_node(client, hello, node, dialogue, progress)
        show_status(config)
    elif address := next(filter(networks.is_own, hello["arbiters"]), ""):
        with _reported(client, ARBITER):
            client.ask("enrolled", token=enrolment.enrol(token.cluster, address, hello, progress))
        progress.finish()
        say(f"This host is the arbiter of {token.cluster}. Now run the same line on {', '.join(hello['nodes'])}.")
    else:
        invited = " and ".join([*hello["nodes"], *(f"{ARBITER} at {one}" for one in hello["arbiters"])])
        raise Failed(
            f"the token is for {invited}, but this machine is {socket.gethostname()}. A node's name is its host name:"
            " `hostnamectl set-hostname NAME` changes it. If the token has the wrong name, run setup on"
            f" {hello['inviter']} again, and answer its questions again"
        )


@contextmanager
def _reported(client: Client, who: str) -> Iterator[None]:
    """The inviting node shows the failure too, and waits for the next attempt."""
    try:
        yield
    except (Exception, KeyboardInterrupt) as error:
        with suppress(Failed):
            client.ask("failed", node=who, why=str(error)[:LONGEST_REASON] or "interrupted")
        raise


def _become_node(client: Client, hello: Message, node: str, dialogue: Dialogue, progress: Progress) -> Config:
    config = _fetch_files(client, node, progress)
    member = NewMember(config, node, dialogue, progress)
    inviter = hello["inviter"]
    try_devices(config, node, [inviter, node] if hello["founding"] else [inviter], Hearing.HEARD)
    try:
        try_devices(config, node, set(config.spec.names) - {inviter, node}, Hearing.UNKNOWN)
    except Failed as error:
        if hello["founding"]:
            raise
        say(f"  warning: {error}")  # a second dead machine must not block the repair of the first

    if hello["arbiters"] and not hello["arbiter_token"]:
        say(f"Waiting for {ARBITER} ({hello['arbiters'][0]}). Run the same line there.")
        while not (hello := client.ask("hello"))["arbiter_token"]:
            time.sleep(POLL)
    enrolment.get_identity(config, node, hello["arbiter_token"])

    told: list[str] = []
    while not (answer := client.ask("ready", node=node, has_run=member.has_run))["start"]:
        if answer["missing"] not in ([], told):
            told = answer["missing"]
            say(f"Waiting for {', '.join(told)}. Leave this running, and run the same line there.")
        time.sleep(POLL)
    if hello["founding"]:
        member.start_with_all(answer["has_run"])
    else:
        member.start(cluster_has_run=True, peers=[inviter], patience=HEARING)
    return config


def _fetch_files(client: Client, node: str, progress: Progress) -> Config:
    refuse_a_member(None, progress)
    here = hardware.look()
    files = client.ask("fetch", node=node, machine=" ".join([here.board, *sorted(here.cards)]))["files"]
    config = parse(bundle.content_of(files, DEFAULT_CONFIG), DEFAULT_CONFIG, RESOURCE_KINDS)
    refuse_a_member(config, progress)
    key = config.key_file
    if (config.state_dir / DATABASE).exists() and (
        not key.exists() or key.read_bytes() != bundle.content_of(files, key)
    ):
        raise Failed(f"{config.state_dir} comes from a cluster with another key. Delete it if that cluster is gone")
    bundle.unpack(files, config, progress)
    return config
