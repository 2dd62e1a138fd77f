"""Which instances become one group, in which order it prefers the nodes, and when it goes back."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from hamgr.config.durations import show
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.nodes import Instance, Node
from hamgr.config.keepalived.reading import Question, Reading, Values, name_for
from hamgr.config.linuxha.lines import Line

_RESERVED = ("all", "local", "foreign", "failback")


@dataclass(frozen=True, slots=True, eq=False)
class Group:
    """routers: for each virtual router, its instance on each node."""

    name: str
    routers: list[list[Instance]]
    table: Values

    @property
    def instances(self) -> list[Instance]:
        return [instance for router in self.routers for instance in router]

    @property
    def line(self) -> Line:
        return self.routers[0][0].entry.line

    def blocks(self) -> Iterator[dict[Node, Entry]]:
        """Each instance, then the sync group, as each node has it. Both kinds can track and notify."""
        for router in self.routers:
            yield {one.node: one.entry for one in router}
        if syncs := {one.node: one.sync for one in self.instances if one.sync}:
            yield syncs


def read(reading: Reading, instances: Sequence[Instance]) -> list[Group]:
    groups: list[Group] = []
    for routers in _synchronised(_routers(instances)):
        head = next((one.sync for router in routers for one in router if one.sync), routers[0][0].entry)
        group = Group(name_for(head.value, [*_RESERVED, *(one.name for one in groups)]), routers, {})
        reading.put(head.line, "group", group.name, value=group.table)
        _order(reading, group)
        _failback(reading, group)
        for alone in (router[0] for router in routers if len(router) == 1):
            text = f"only {alone.node.name} has virtual_router_id {alone.router[0]}. Check `nodes` of {group.name}"
            reading.mark(alone.entry.line, text, group.table)
        groups.append(group)
    return groups


def _routers(instances: Sequence[Instance]) -> list[list[Instance]]:
    """A router id may be used again on another network, so the addresses decide first."""
    routers: list[list[Instance]] = []
    for one in instances:
        siblings = [other for other in instances if other.node is one.node and other.router == one.router]
        free = [
            router
            for router in routers
            if router[0].router == one.router and all(other.node is not one.node for other in router)
        ]
        fitting = [router for router in free if router[0].addresses & one.addresses] or [
            router for router in free if len(siblings) == 1 or router[0].entry.value == one.entry.value
        ]
        if fitting:
            fitting[0].append(one)
        else:
            routers.append([one])
    return routers


def _synchronised(routers: list[list[Instance]]) -> list[list[list[Instance]]]:
    groups: list[list[list[Instance]]] = []
    for router in routers:
        syncs = {one.sync for one in router if one.sync}
        joined = [group for group in groups if any(one.sync in syncs for other in group for one in other)]
        groups = [group for group in groups if group not in joined]
        groups.append([*(other for group in joined for other in group), router])
    return groups


def _rank(one: Instance) -> int:
    """A node without a file is the reserve of a MASTER. Beside a BACKUP it may be either."""
    return 0 if one.node.is_guessed and one.starts_as_master else -one.priority


def _order(reading: Reading, group: Group) -> None:
    ranked = [sorted(router, key=lambda one: (_rank(one), not one.starts_as_master)) for router in group.routers]
    orders = [[one.node.name for one in router] for router in ranked]
    nodes = group.table["nodes"] = list(dict.fromkeys(name for order in orders for name in order))
    if all(order == nodes for order in orders) and len(set(map(_rank, ranked[0]))) == len(nodes):
        return

    def check(answer: str) -> str:
        names = [name for name in answer.replace(",", " ").split() if name in nodes]
        return "" if sorted(names) == sorted(nodes) else f"each of {','.join(nodes)} once"

    why = f"priorities do not say which node {group.name} prefers"
    if answer := reading.ask(Question(f"The {why}. Its nodes, best first", "--order", check, group.name)):
        nodes.sort(key=answer.replace(",", " ").split().index)
    else:
        reading.mark(group.line, f"the {why}. Put the best node first in `nodes` (--order)", group.table)


def _failback(reading: Reading, group: Group) -> None:
    """Only the best node's settings count, because that node takes the address back."""
    for one in group.instances:
        preempt, delay = one.entry.one("nopreempt", "preempt"), one.entry.one("preempt_delay")
        stays = preempt if preempt and preempt.word == "nopreempt" else None
        seconds = reading.number(delay, 0, 0, 1000)
        if not (entry := stays or (delay if seconds else None)) or one.node.name != group.table["nodes"][0]:
            continue
        if one.starts_as_master:
            reading.note(entry.line, f"keepalived ignores this with state MASTER, so {group.name} goes back at once")
        elif stays:
            reading.put(entry.line, "group", group.name, "auto_failback", value=False)
            group.table.pop("failback_delay", None)
        elif "auto_failback" not in group.table:
            reading.put(entry.line, "group", group.name, "failback_delay", value=show(seconds))
    for word, key in (("nopreempt", "auto_failback"), ("preempt_delay", "failback_delay")):
        having = {one.node.name: entry for one in group.instances if (entry := one.entry.one(word))}
        if having and (best := group.table["nodes"][0]) not in having:
            text = f"{group.name} gets no {key}, because its best node {best} lacks this setting"
            reading.note(next(iter(having.values())).line, text)
