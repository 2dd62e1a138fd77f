"""`hamgr setup` on the first machine of a new cluster."""

from __future__ import annotations

import argparse
from dataclasses import replace

from hamgr.cli.invocation import load
from hamgr.cli.setup import inviting, networks, options, questions
from hamgr.cli.setup.checks import try_devices
from hamgr.cli.setup.devices import DeviceQuestions
from hamgr.cli.setup.dialogue import Dialogue, say
from hamgr.cli.setup.enrolment import get_identity
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.invitation import ARBITER
from hamgr.cli.setup.progress import Progress
from hamgr.cli.setup.starting import NewMember, refuse_a_member, show_status
from hamgr.config.model import DEFAULT_CONFIG
from hamgr.config.toml import parse
from hamgr.fencing.trial import Hearing
from hamgr.links.keyfile import new_key_file
from hamgr.links.token import PREFIX
from hamgr.resources.kinds import RESOURCE_KINDS


def found(args: argparse.Namespace, dialogue: Dialogue, progress: Progress) -> None:
    refuse_a_member(None, progress)
    arbiter_token = args.arbiter if _keeps_file(args, dialogue, progress) else _create_file(args, dialogue, progress)
    loaded = load(DEFAULT_CONFIG)
    config, me = loaded.config, loaded.node
    refuse_a_member(config, progress)
    if not config.key_file.exists():
        progress.write(config.key_file, new_key_file())
        say(f"Wrote {config.key_file}.")
    for warning in loaded.warnings:
        say(str(warning))
    member = NewMember(config, me, dialogue, progress)

    others = [name for name in config.spec.names if name != me]
    invitation = inviting.invitation_for(args, config, DEFAULT_CONFIG.read_bytes(), me, others, arbiter_token or "")
    invitation = replace(invitation, founding=True, has_run=member.has_run, known=progress.started)
    with inviting.published(args, config, invitation):
        inviting.wait_for(invitation, ARBITER)
        get_identity(config, me, invitation.arbiter_token)
        inviting.wait_for(invitation)
        # The nodes are known to run now, so a device that says "off" switches another machine.
        try_devices(config, me, others, Hearing.HEARD)
        inviting.wait_for(invitation)
        if load(DEFAULT_CONFIG).config.digest != config.digest:
            raise Failed(f"{DEFAULT_CONFIG} changed while setup waited. Run `hamgr setup` again to send the new file")
        invitation.released = True
        member.start_with_all(invitation.has_run)
    show_status(config)


def _keeps_file(args: argparse.Namespace, dialogue: Dialogue, progress: Progress) -> bool:
    """Whether the cluster starts with the file that is there. Raises Failed."""
    if not DEFAULT_CONFIG.exists():
        return False
    describes = options.given(args, *options.OF_A_CLUSTER, *options.OF_A_NODE)
    names_arbiter = args.arbiter and not args.arbiter.startswith(PREFIX)
    if not describes and not names_arbiter and dialogue.agrees(f"{DEFAULT_CONFIG} exists. Continue with this file?"):
        return True
    if not progress.wrote(DEFAULT_CONFIG):
        raise Failed(f"setup does not overwrite your {DEFAULT_CONFIG}. Move it away, or use it: `hamgr setup --yes`")
    return False


def _create_file(args: argparse.Namespace, dialogue: Dialogue, progress: Progress) -> str:
    """Returns the arbiter's token, if the administrator has one."""
    plan = questions.ask_cluster(dialogue, args, progress.directory)
    arbiter_token = questions.ask_arbiter(dialogue, args, plan)
    draft = parse(plan.text(), DEFAULT_CONFIG, RESOURCE_KINDS)
    plan.devices = DeviceQuestions(dialogue, args, progress, draft, networks.own_name(plan.nodes)).ask(list(plan.nodes))
    progress.write(DEFAULT_CONFIG, plan.text())
    say(f"\nWrote {DEFAULT_CONFIG}.")
    return arbiter_token
