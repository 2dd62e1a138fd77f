"""The runners of this node's groups, joined to the host."""

from __future__ import annotations

import asyncio
import functools

from hamgr.config.model import Config
from hamgr.health.score import Health
from hamgr.host import Host
from hamgr.resources.group import GroupRunner
from hamgr.resources.resource import Surroundings
from hamgr.resources.started_groups import StartRecord


class Groups(dict[str, GroupRunner]):
    """Who runs each group, by its name. They are made when they are first asked for: that loads a kind of resource."""

    def __init__(self, config: Config, host: Host, health: Health) -> None:
        super().__init__()
        self._config, self._host, self._health = config, host, health
        self.may_start = asyncio.Event()
        self._configs = {group.name: group for group in config.groups}

    def __missing__(self, name: str) -> GroupRunner:
        around = _surroundings(self._config, self._host, self._health, name)
        record = StartRecord(self._config.state_dir, name)
        made = self[name] = GroupRunner(
            self._configs[name], self._host.group_reported, around, self.may_start, record, self._host.group_unasked
        )
        return made

    async def prepare(self) -> None:
        for name in self._configs:
            await self[name].prepare()

    async def close(self) -> None:
        for runner in self.values():
            await runner.close()


def _surroundings(config: Config, host: Host, health: Health, group: str) -> Surroundings:
    spec, node = config.spec.group(group), host.node
    nodes = spec.nodes or config.spec.names
    return Surroundings(
        config.spec.name,
        node.name,
        config.spec.names,
        group,
        config.state_dir,
        functools.partial(host.group_told, group),
        group_nodes=nodes,
        candidate=spec.enabled and node.name in nodes,
        hands_off=functools.partial(node.own_groups.is_hands_off, group),
        may_mend=functools.partial(host.may_mend, group),
        hindered=functools.partial(health.hindered, group),
        unready=functools.partial(host.group_unready, group),
        node_addresses={ip: name for link in config.links for name, ip in link.addresses.items()},
        is_reserve=functools.partial(node.is_reserve, group),
    )
