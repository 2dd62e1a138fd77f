"""Prints the line for the other machines, and waits until they have run it."""

from __future__ import annotations

import argparse
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from hamgr.cli.setup import bundle, channel, networks
from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.invitation import ARBITER, POLL, Invitation
from hamgr.config import durations
from hamgr.config.model import Config
from hamgr.links.token import parse_token
from hamgr.machine.files import write_private

LONGEST_VALID = 86400.0


def validity(args: argparse.Namespace) -> float:
    """Seconds. Raises WrongUsage."""
    with suppress(ValueError):
        if 1 <= (seconds := durations.parse(args.valid)) <= LONGEST_VALID:
            return seconds
    raise WrongUsage(f"--valid: found {args.valid!r}, allowed 1s to {durations.show(LONGEST_VALID)}")


def invitation_for(
    args: argparse.Namespace, config: Config, text: bytes, me: str, nodes: Sequence[str], arbiter_token: str
) -> Invitation:
    """Into a cluster that runs. text: of the configuration."""
    if arbiter_token and (other := parse_token(arbiter_token).cluster) != config.spec.name:
        raise WrongUsage(f"--arbiter: the token is for cluster {other}, not for {config.spec.name}")
    return Invitation(
        me,
        {node: bundle.pack(config, text, node, args.tls_dir) for node in nodes},
        time.monotonic() + validity(args),
        founding=False,
        has_run=True,
        arbiters=[address for address, _ in config.arbiter.places]
        if config.arbiter and config.arbiter.identity
        else [],
        arbiter_token=arbiter_token,
    )


@contextmanager
def published(args: argparse.Namespace, config: Config, invitation: Invitation) -> Iterator[None]:
    """The token is valid inside this block."""
    with channel.serving(config.spec.name, _addresses(config, invitation), args.port, invitation.answer) as token:
        where = ", ".join(invitation.bundles)
        if ARBITER in invitation.missing():
            where = f"{ARBITER} ({invitation.arbiters[0]}), and then on {where}"
        word = f"- < {args.token_file}" if args.token_file else channel.token_text(token)
        say(f"\nLeave this running. Run this line as root on {where}:\n\n    hamgr setup --join {word}\n")
        say(
            f"Keep the token secret. It is valid for {durations.show(validity(args))}. Waiting on TCP port {args.port}."
        )
        if args.token_file:
            write_private(args.token_file, channel.token_text(token) + "\n")
        try:
            yield
        finally:
            if args.token_file:
                args.token_file.unlink(missing_ok=True)


def wait_for(invitation: Invitation, *machines: str) -> None:
    """Without machines: for all. Raises Failed."""
    while missing := [one for one in invitation.missing() if one in machines or not machines]:
        if time.monotonic() >= invitation.ends:
            raise Failed(f"the token expired before {', '.join(missing)} joined. Run setup again for a new one")
        time.sleep(POLL)


def _addresses(config: Config, invitation: Invitation) -> list[str]:
    """Only those that the invited machines need."""
    own = [str(one.ip) for one in networks.own_addresses()]
    found = [address for link in config.links if (address := link.addresses.get(invitation.inviter, "")) in own] or own
    if not found:
        raise Failed("this machine has no IP address that the other machines could reach")
    return list(dict.fromkeys(filter(None, [*found, *map(networks.source_towards, invitation.arbiters)])))
