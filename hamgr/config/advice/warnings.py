"""What is allowed in a configuration and will hurt one night: what will happen, and what to do."""

from __future__ import annotations

from collections.abc import Iterator

from hamgr.config.advice import arbiters, fences, promotion
from hamgr.config.advice.networks import usual_network
from hamgr.config.durations import show
from hamgr.config.model import Config, LinkConfig, SelfFence
from hamgr.config.problems import ConfigWarning
from hamgr.config.tables import sites
from hamgr.core.cluster import GroupSpec, NodeSpec


def warnings(config: Config) -> list[ConfigWarning]:
    """All of them, in the order of the file's sections."""
    found = (
        *(_doubts, _votes, arbiters.warnings, _timing, _links, _self_fencing),
        *(fences.warnings, fences.delays, fences.passwords, _groups, promotion.warnings, sites.warnings),
    )
    return [ConfigWarning(config.path, key, text) for check in found for key, text in check(config)]


def _doubts(config: Config) -> Iterator[tuple[str, str]]:
    yield from config.doubts


def _votes(config: Config) -> Iterator[tuple[str, str]]:
    spec = config.spec
    electorate = spec.electorate
    if not spec.arbiter and electorate.evenly_split():
        if spec.auto_tie_breaker:
            happens = "after a split, the half with the auto_tie_breaker continues, even if clients can't reach it"
        elif spec.two_node:
            happens = "if the nodes lose contact, the node that fences first wins (two_node)"
        else:
            half, what = electorate.votes // 2, "nodes" if electorate.votes == len(spec.nodes) else "votes"
            happens = f"a split into {half} and {half} {what} leaves no quorum, and every group stops"
        yield "arbiter", f"no arbiter with an even number of votes: {happens}. Add [arbiter] on a third host"
    for node in spec.nodes:
        if node.votes >= electorate.majority and not electorate.alone:
            yield (
                f"node.{node.name}.votes",
                f"node {node.name} has {node.votes} of {electorate.votes} votes, which is a quorum. Without it, the "
                "other nodes run nothing. If it loses its state directory, it can't recover its state from them",
            )
    nodes_alone = electorate.votes - electorate.arbiter
    if electorate.arbiter == 1 and nodes_alone % 2 and nodes_alone > 1:
        yield (
            "arbiter",
            f"the nodes have {nodes_alone} votes, so they can't tie. The arbiter raises the quorum from "
            f"{nodes_alone // 2 + 1} of {nodes_alone} votes to {electorate.majority} of {electorate.votes}, even "
            'while it is unreachable. Remove [arbiter], or set algorithm = "lms" in [quorum]',
        )
    if electorate.arbiter > 1:
        yield (
            "quorum.algorithm",
            f'with "lms" the arbiter has {electorate.arbiter} of {electorate.votes} votes. While it is unreachable, '
            "the loss of any voting node stops every group",
        )
    if spec.arbiter and not spec.tie_breaker:
        yield (
            "arbiter.tie_breaker",
            "no tie-breaker is set. Name the node that should win when both sides of a split are equal, such as "
            f'"{spec.nodes[0].name}"',
        )


def _timing(config: Config) -> Iterator[tuple[str, str]]:
    times = config.spec.timing
    if times.deadtime < 3 * times.keepalive:
        yield (
            "timing.deadtime",
            f"deadtime {show(times.deadtime)} is under 3 keepalives of {show(times.keepalive)}. Two lost packets can "
            f"get a healthy node fenced. Set deadtime to {show(3 * times.keepalive)} or more",
        )
    if times.initdead < 2 * times.deadtime:
        yield (
            "timing.initdead",
            f"initdead {show(times.initdead)} is under twice the deadtime {show(times.deadtime)}. A node that boots a "
            f"little late gets fenced. Set initdead to {show(2 * times.deadtime)} or more",
        )
    if times.lease < 2 * times.deadtime:
        yield (
            "timing.lease",
            f"lease {show(times.lease)} is under twice the deadtime {show(times.deadtime)}. Groups may stop while the "
            f"nodes elect a new coordinator. Set lease to {show(2 * times.deadtime + times.settle)} or more",
        )


def _links(config: Config) -> Iterator[tuple[str, str]]:
    if len(config.links) == 1:
        name = config.links[0].name
        yield (
            "link",
            f"only one link ({name}). If its cable breaks, a healthy node looks dead and gets fenced. Add a second "
            "link over other hardware",
        )
        return
    for node in config.spec.names:
        interfaces = {link.interfaces.get(node, "") for link in config.links if node in link.nodes}
        if len(interfaces) == 1 and "" not in interfaces:
            yield (
                "link",
                f"all links use interface {interfaces.pop()} on node {node}. If it fails, a healthy node gets fenced. "
                "Put one link on another interface",
            )
            return
    if all(link.addresses and _networks(link) == _networks(config.links[0]) for link in config.links):
        yield (
            "link",
            "all links are in the same subnet. If its switch fails, a healthy node gets fenced. Put one link on "
            "another network",
        )


def _self_fencing(config: Config) -> Iterator[tuple[str, str]]:
    for node in config.watchdogs if config.spec.two_node else ():
        yield (
            f"node.{node}.watchdog",
            "the other node can't rely on this watchdog. Without an arbiter, each of two nodes has a quorum alone, "
            "so its lease never ends. Add [arbiter] on a third host",
        )
    if config.self_fence is SelfFence.NONE:
        yield (
            "cluster.self_fence",
            'if hamgrd dies or hangs, the node keeps its addresses and services until it is fenced. With "stop", the '
            "guard stops them when the lease ends",
        )


def _groups(config: Config) -> Iterator[tuple[str, str]]:
    for group in config.spec.groups:
        if len(group.nodes) == 1:
            yield (
                f"group.{group.name}.nodes",
                f"only node {group.nodes[0]} may run group {group.name}. If that node fails, the group stays down. "
                "Add a second node",
            )
        elif group.needs:
            able = [node.name for node in config.spec.nodes if node.name in (group.nodes or config.spec.names)]
            fits = [name for name in able if _fits(group, config.spec.node(name))]
            if len(fits) == 1:
                yield (
                    f"group.{group.name}.needs",
                    f"only node {fits[0]} has room for group {group.name}. If that node fails, the group stays down. "
                    "Give a second node enough capacity",
                )


def _fits(group: GroupSpec, node: NodeSpec) -> bool:
    capacity = dict(node.capacity)
    return all(amount <= capacity.get(what, 0) for what, amount in group.needs)


def _networks(link: LinkConfig) -> set[str]:
    return {usual_network(address) for address in link.addresses.values()}
