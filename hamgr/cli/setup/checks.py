"""Checks a machine before it becomes a node."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from dataclasses import replace

from hamgr.cli.fences.main import from_here
from hamgr.cli.setup import networks
from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed
from hamgr.config.local import other_manager
from hamgr.config.model import Config
from hamgr.fencing.trial import Hearing, Verdict
from hamgr.health import node_check

MANUAL = "fence_hamgr_manual"


def check_machine(config: Config, node: str) -> None:
    """As `hamgr check --node`. Raises Failed."""
    faults = [str(problem) for problem in (*other_manager(config), *node_check.mistakes(config, node))]
    for link in config.links:
        address = link.addresses.get(node)
        if address and not address.startswith("fe80:") and not networks.is_own(address):
            faults.append(f"{node} must have the address {address} for link {link.name}, but this machine lacks it")
    if faults:
        raise Failed("\n  ".join([f"{node} is not ready. Correct this, and run the same command again:", *faults]))


def try_devices(config: Config, me: str, victims: Collection[str], hearing: Hearing) -> None:
    """As `fence-test --here`, which switches nothing. Raises Failed."""
    if not (devices := [one for one in config.fence_devices if one.node in victims and one.agent != MANUAL]):
        return
    theirs = replace(config, fence_devices=tuple(devices))
    for trial in asyncio.run(from_here(theirs, me, dict.fromkeys(victims, hearing))):
        for finding in trial.findings:
            if finding.verdict is Verdict.FAILED:
                raise Failed(f"fence device {trial.device} does not work from {me}: {finding.text}")
            if finding.verdict is Verdict.WARNING:
                say(f"  {trial.device}: warning: {finding.text}")
        if trial.finding("answers").verdict is Verdict.SKIPPED:
            say(f"  {trial.device} does not work from its own node. That is common; the other nodes try it too.")
        elif trial.power:
            say(f"  {trial.device} works from {me}, and says that {trial.victim} is {trial.power}.")
