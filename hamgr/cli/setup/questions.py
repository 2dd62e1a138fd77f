"""The questions for a new cluster: its nodes, its group, its arbiter."""

from __future__ import annotations

import argparse
import ipaddress
import socket
from collections.abc import Collection
from functools import partial
from pathlib import Path

from hamgr.cli.setup import networks
from hamgr.cli.setup.dialogue import NONE, Dialogue, or_none, paragraph
from hamgr.cli.setup.errors import WrongUsage
from hamgr.cli.setup.plan import LINKS, Plan
from hamgr.config import durations
from hamgr.config.addresses import check_address, check_name, check_node_name, normal, split_port
from hamgr.links.token import PREFIX, TokenError, parse_token
from hamgr.resources.kinds import RESOURCE_KINDS

MOST_NODES = 16
WEB_SERVERS = ("nginx", "apache2", "httpd", "haproxy", "caddy")


def given_nodes(args: argparse.Namespace) -> dict[str, list[str]]:
    """Name -> addresses, from --node. Raises WrongUsage."""
    nodes: dict[str, list[str]] = {}
    for name, _, addresses in (word.partition("=") for word in args.node or ()):
        if allowed := check_node_name(name) or ("each node once" if name in nodes else ""):
            raise WrongUsage(f"--node: found {name!r}, allowed {allowed}")
        nodes[name] = _words(addresses)
    return nodes


def ask_cluster(dialogue: Dialogue, args: argparse.Namespace, directory: Path) -> Plan:
    dialogue.explain(
        "This creates a new cluster. Press Enter to accept the [default]. You can press Ctrl-C at any time, and run"
        " setup again later."
    )
    enrolled = parse_token(args.arbiter).cluster if (args.arbiter or "").startswith(PREFIX) else ""
    name = dialogue.ask("Name of the cluster", "--cluster", args.cluster, enrolled or "cluster", check_name)
    plan = Plan(directory, name, _ask_nodes(dialogue, given_nodes(args)))
    question = "Time of silence after which a node is dead"
    deadtime = dialogue.ask(question, "--deadtime", args.deadtime, durations.show(plan.deadtime), _check_deadtime)
    plan.deadtime = durations.parse(deadtime)
    _ask_group(dialogue, args, plan)
    return plan


def _ask_nodes(dialogue: Dialogue, given: dict[str, list[str]]) -> dict[str, list[str]]:
    if len(counts := {len(addresses) for addresses in given.values() if addresses}) > 1 or counts - {1, 2}:
        raise WrongUsage("--node: give every node one address, or give every node two")
    me = networks.own_name(given) or socket.gethostname().partition(".")[0]
    if allowed := check_node_name(me):
        raise WrongUsage(f"found the host name {me!r}, allowed {allowed}")
    if given and me not in given:
        raise WrongUsage(f"--node: this machine is missing. A node's name is its host name, here {me}")
    question, named = f"This node is {me}. Host names of the other nodes", " ".join(one for one in given if one != me)
    others = _words(dialogue.ask(question, "--node", named, check=partial(_check_others, me)))
    others = [name for name in others if not networks.own_name([name])]
    nodes: dict[str, list[str]] = {name: [] for name in (given if named else [me, *others])}

    own = networks.own_addresses()
    dialogue.explain(
        "The nodes send each other heartbeats. Use two networks if you can, so that one broken cable does not look like"
        f" a dead node. This machine has {', '.join(f'{one.ip} ({card})' for one, card in own.items()) or 'none'}."
    )
    for link in range(max(counts, default=len(LINKS))):
        for name in (me, *others):
            check = partial(_check_own if name == me else check_peer, _addresses(nodes))
            if name != me:
                default = networks.address_of(name, nodes[me][link]) if not given.get(name) else ""
            else:
                default = NONE if link else next((str(one.ip) for one in own), "")
            question = f"Address of {name}{' on a second network' if link else ''}"
            said = given[name][link] if given.get(name) else None
            answer = dialogue.ask(question, "--node", said, default, or_none(check) if default == NONE else check)
            if answer == NONE:
                return nodes
            nodes[name].append(normal(answer))
    return nodes


def _ask_group(dialogue: Dialogue, args: argparse.Namespace, plan: Plan) -> None:
    dialogue.explain(
        "Clients use the shared address. It moves between the nodes, together with your services (systemd units)."
        " Answer none to leave either out."
    )
    check = or_none(partial(_check_shared, _addresses(plan.nodes)))
    if (address := dialogue.ask("Shared address", "--address", args.address, check=check)) != NONE:
        plan.address = address
        if not networks.interface_near(address):
            plan.interface = networks.interface_near(plan.nodes[networks.own_name(plan.nodes)][0])
    given = " ".join(args.service or ())
    services = dialogue.ask("Services, in start order", "--service", given, NONE, or_none(_check_services))
    plan.services = _words(services) if services != NONE else []
    if plan.address or plan.services:
        is_web = any(unit.startswith(WEB_SERVERS) for unit in plan.services)
        plan.group = dialogue.ask("Name of this group", "--group", args.group, "web" if is_web else "main", check_name)


def ask_arbiter(dialogue: Dialogue, args: argparse.Namespace, plan: Plan) -> str:
    """Returns the arbiter's token, if the answer is one."""
    dialogue.explain(
        "An arbiter is a small service on another machine. When the nodes lose each other, it chooses the side that"
        f" goes on. {_without_arbiter(len(plan.nodes))}"
    )
    check = or_none(partial(_check_arbiter, plan))
    answer = dialogue.ask("Address of the arbiter's host", "--arbiter", args.arbiter, NONE, check)
    if answer.startswith(PREFIX):
        plan.arbiters = [split_port(place)[0] for place in parse_token(answer).joining]
        return answer
    if answer != NONE:
        plan.arbiters = [normal(answer)]
    elif not dialogue.interactive:
        paragraph(_without_arbiter(len(plan.nodes)))
    return ""


def _without_arbiter(nodes: int) -> str:
    if nodes % 2:
        return f"{nodes} nodes need no arbiter, because the majority decides."
    if nodes > 2:
        return "Without an arbiter, a split into two equal halves stops all services."
    return (
        "Without an arbiter, both nodes try to switch the other one off, and the node that runs the services gets a"
        " head start. A node that boots alone starts nothing until the other is back, or you confirm that it is off."
    )


def _words(answer: str) -> list[str]:
    return answer.replace(",", " ").split()


def _addresses(nodes: dict[str, list[str]]) -> list[str]:
    return [address for addresses in nodes.values() for address in addresses]


def _check_others(me: str, answer: str) -> str:
    names = [name for name in _words(answer.lower()) if not networks.own_name([name])]
    if not 0 < len(names) < MOST_NODES or len(set(names)) < len(names):
        return f"1 to {MOST_NODES - 1} different names besides {me}"
    if "." not in socket.gethostname() and any(name.startswith(f"{me.lower()}.") for name in names):
        return f"names as `hostname` prints them; here it prints {me}, without a domain"
    return next(filter(None, map(check_host_name, names)), "")


def check_host_name(name: str) -> str:
    return check_node_name(name) if check_address(name) else "names as `hostname` prints them; the addresses come next"


def _check_free(taken: Collection[str], answer: str) -> str:
    return check_address(answer) or ("an address that no node has yet" if normal(answer) in taken else "")


def _check_own(taken: Collection[str], answer: str) -> str:
    return _check_free(taken, answer) or ("" if networks.is_own(answer) else "an address of this machine")


def check_peer(taken: Collection[str], answer: str) -> str:
    if allowed := _check_free(taken, answer):
        return allowed
    is_here = networks.is_own(answer) or ipaddress.ip_address(answer).is_loopback
    return "the address of another machine" if is_here else ""


def _check_deadtime(answer: str) -> str:
    allowed = 'a time from "100ms" to "5min", such as "3s"'
    try:
        return "" if 0.1 <= durations.parse(answer) <= 300 else allowed
    except ValueError:
        return allowed


def _check_option(kind: str, name: str, value: str) -> str:
    check = next(option.check for option in RESOURCE_KINDS[kind].options if option.name == name)
    return check(value) if check else ""


def _check_shared(taken: Collection[str], answer: str) -> str:
    if allowed := _check_option("vip", "address", answer) or _check_free(taken, answer.partition("/")[0]):
        return allowed
    if networks.is_own(answer.partition("/")[0]):
        return "a free address: this machine has this one now, as its own or from another cluster manager"
    if "/" in answer or networks.interface_near(answer):
        return ""
    return "an address in a network of this machine, or an address with its /PREFIX"


def _check_services(answer: str) -> str:
    for unit in _words(answer):
        if allowed := _check_option("systemd", "unit", unit):
            return allowed
        for _option, _found, allowed in RESOURCE_KINDS["systemd"].thorough_problems_here({"unit": unit}):
            return allowed
    return ""


def _check_arbiter(plan: Plan, answer: str) -> str:
    if not answer.startswith(PREFIX):
        return check_peer([*_addresses(plan.nodes), plan.address.partition("/")[0]], answer)
    try:
        return "" if parse_token(answer).cluster == plan.cluster else f"a token for cluster {plan.cluster}"
    except TokenError:
        return "the whole token that `hamgr-arbiter enroll` printed"
