"""The runners of this node's groups, joined to the host."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Callable

from hamgr.admin.redaction import Redaction
from hamgr.config.model import Config, GroupConfig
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
        host, scrub = self._host, functools.partial(without_passwords, self._configs[name])
        made = self[name] = GroupRunner(
            self._configs[name],
            lambda group, state, detail: host.group_reported(group, state, scrub(detail)),
            _surroundings(self._config, host, self._health, name, scrub),
            self.may_start,
            StartRecord(self._config.state_dir, name),
            lambda group, reason: host.group_unasked(group, scrub(reason)),
        )
        return made

    async def prepare(self) -> None:
        for name in self._configs:
            await self[name].prepare()

    async def close(self) -> None:
        for runner in self.values():
            await runner.close()


def without_passwords(group: GroupConfig, text: str) -> str:
    """A resource's message may repeat its command line. Viewers read it, who may not read the configuration."""
    if not text:
        return ""
    redaction = Redaction()
    redaction.learn_group(group)
    return redaction.scrub_passwords(text)


def _surroundings(config: Config, host: Host, health: Health, group: str, scrub: Callable[[str], str]) -> Surroundings:
    spec, node = config.spec.group(group), host.node
    nodes = spec.nodes or config.spec.names
    return Surroundings(
        config.spec.name,
        node.name,
        config.spec.names,
        group,
        config.state_dir,
        lambda kind, text: host.group_told(group, kind, scrub(text)),
        group_nodes=nodes,
        candidate=spec.enabled and node.name in nodes,
        hands_off=functools.partial(node.own_groups.is_hands_off, group),
        may_mend=functools.partial(host.may_mend, group),
        hindered=functools.partial(health.hindered, group),
        unready=lambda resource, reason, soon: host.group_unready(group, resource, scrub(reason), soon),
        node_addresses={ip: name for link in config.links for name, ip in link.addresses.items()},
        is_reserve=functools.partial(node.is_reserve, group),
    )
