"""`hamgr setup --add` and `--replace`: a running node invites one machine."""

from __future__ import annotations

import argparse
from dataclasses import replace
from functools import partial

from hamgr.cli.config import push
from hamgr.cli.invocation import DONE, load
from hamgr.cli.setup import inviting, networks, questions
from hamgr.cli.setup.checks import try_devices
from hamgr.cli.setup.devices import DeviceQuestions
from hamgr.cli.setup.dialogue import NONE, Dialogue, or_none, say
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.progress import Progress
from hamgr.cli.setup.starting import HEARING, show_status, status_at, wait_to_hear
from hamgr.config import toml_text
from hamgr.config.change.edit import NewNode, with_node
from hamgr.config.model import DEFAULT_CONFIG, Config
from hamgr.config.portable import portable
from hamgr.config.source import this_node
from hamgr.config.toml import parse
from hamgr.core.status import Status
from hamgr.fencing.trial import Hearing
from hamgr.machine.words import GONE, PRESENT
from hamgr.resources.kinds import RESOURCE_KINDS


def add(args: argparse.Namespace, dialogue: Dialogue, progress: Progress) -> None:
    """The cluster changes only when the new machine is ready."""
    old = load(DEFAULT_CONFIG).config
    me, name = _status(old).node, this_node(old, args.add)
    if allowed := questions.check_host_name(name):
        raise WrongUsage(f"--add: found {name!r}, allowed {allowed}")
    if name in old.spec.names:
        raise Failed(f"{name} is a node already. To set its machine up, run `hamgr setup --replace {name}`")
    before = toml_text.text_of(toml_text.read(DEFAULT_CONFIG), DEFAULT_CONFIG)
    node = NewNode(name, _ask_addresses(args, dialogue, old, me))
    draft = parse(with_node(before, node).encode(), DEFAULT_CONFIG, RESOURCE_KINDS)
    (device,) = DeviceQuestions(dialogue, args, progress, draft, me).ask([name])
    text = with_node(before, replace(node, agent=device.agent, options=device.options)).encode()
    text, config = portable(text, DEFAULT_CONFIG, RESOURCE_KINDS)  # the same bytes as the push gives the others

    invitation = inviting.invitation_for(args, config, text, me, [name], args.arbiter or "")
    with inviting.published(args, config, invitation):
        inviting.wait_for(invitation)
        try_devices(config, me, [name], Hearing.HEARD)
        _status(old)
        say(f"Adding {name} to the configuration of all nodes.")
        pushing = argparse.Namespace(**vars(args) | {"socket": old.admin_socket, "json": False, "check": False})
        if push(pushing, text) != DONE:
            raise Failed(f"{name} was not started. Correct the cause, and run setup again")
        invitation.released = True
        wait_to_hear(config, [name], HEARING)
    progress.finish()
    for group in config.spec.groups:
        if group.nodes and name not in group.nodes:
            say(f"To let {name} run {group.name}, add it to `nodes` of that group, and run `hamgr config push`.")
    show_status(config)


def replace_node(args: argparse.Namespace) -> None:
    config = load(DEFAULT_CONFIG).config
    name = this_node(config, args.replace)
    if name not in config.spec.names:
        raise WrongUsage(f"--replace: found {name!r}, allowed {', '.join(config.spec.names)}; a new node needs --add")
    status = _status(config)
    _must_be_gone(status, name)
    text = DEFAULT_CONFIG.read_bytes()
    invitation = inviting.invitation_for(args, config, text, status.node, [name], args.arbiter or "")
    with inviting.published(args, config, invitation):
        inviting.wait_for(invitation)
        _must_be_gone(_status(config), name)
        invitation.released = True
        wait_to_hear(config, [name], HEARING)
    # Only now: of two nodes without an arbiter, both must run before the device's options can be changed.
    try:
        try_devices(config, status.node, [name], Hearing.HEARD)
    except Failed as error:
        cure = f"Correct the device, or edit {DEFAULT_CONFIG} and run `hamgr config push`. Then run `fence-test`"
        raise Failed(f"{name} has joined, but it can't be fenced: {error}\n{cure}") from None
    show_status(config)


def _status(config: Config) -> Status:
    """Raises Failed unless hamgrd runs this configuration."""
    if (status := status_at(config.admin_socket)) is None:
        raise Failed("hamgrd does not answer here. Run this command on a running node of the cluster")
    if next(node.config for node in status.nodes if node.name == status.node) != config.digest:
        raise Failed(f"{config.path} has changed. Push or undo the change (`hamgr config push`), and run setup again")
    return status


def _must_be_gone(status: Status, name: str) -> None:
    state = next(node.state for node in status.nodes if node.name == name)
    if state in PRESENT:
        raise Failed(f"{name} still runs. Shut the old machine down, and run this command on another node")
    if state not in GONE:
        raise Failed(f"{name} may still run. Make sure that the old machine is off, then run `hamgr fence ack {name}`")


def _ask_addresses(args: argparse.Namespace, dialogue: Dialogue, config: Config, me: str) -> dict[str, str]:
    """By link."""
    name, links = args.add, [link for link in config.links if link.addresses]
    given = questions.given_nodes(args)
    if given and (list(given) != [name] or len(given[name]) != len(links)):
        raise WrongUsage(f"--node: give {name} one address for each link: {', '.join(link.name for link in links)}")
    taken = [address for link in links for address in link.addresses.values()]
    check = partial(questions.check_peer, taken)
    addresses = {}
    for at, link in enumerate(links):
        default = networks.address_of(name, link.addresses[me]) if me in link.addresses and not given else ""
        question = f"Address of {name} on link {link.name}"
        answer = dialogue.ask(question, "--node", given[name][at] if given else None, default, or_none(check))
        if answer != NONE:
            addresses[link.name] = answer
    return addresses
