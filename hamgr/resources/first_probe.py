"""A first look at groups that a configuration brings: one whose state nobody can tell must not come into the cluster.

Once it is there, it is started nowhere, and its status says why; before, its author is still there to mend it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence

from hamgr.config.model import Config, GroupConfig, ResourceConfig
from hamgr.config.problems import Problem
from hamgr.machine.spare import NotAsked
from hamgr.resources.group import status_of
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.resource import ResourceStatus, Surroundings

AT_ONCE = 16
"""Resources that are asked at the same time."""

MOST = 30.0
"""Seconds for all of them: who pushes waits, and hamgrd itself asks again before it starts anything."""


def new_groups(old: Config, new: Config, changed: Collection[str]) -> list[GroupConfig]:
    """Those that will be started with resources that hamgr has not run yet. changed: groups with other resources."""
    known = {group.name for group in old.groups if old.spec.group(group.name).enabled} - {*changed}
    return [group for group in new.groups if new.spec.group(group.name).enabled and group.name not in known]


async def first_look(config: Config, node: str, groups: Sequence[GroupConfig]) -> list[Problem]:
    """What of these groups can't be told on this node. Nothing is started or stopped."""
    turns = asyncio.Semaphore(AT_ONCE)

    async def look(group: GroupConfig, resource: ResourceConfig) -> Problem | None:
        async with turns:
            found = await _untold(config, node, group, resource)
        if not found:
            return None
        allowed = "a status that says whether it runs, on every node; or enabled = false until it does"
        return Problem(config.path, f"group.{group.name}.resource.{resource.name}", f"on {node}: {found}", allowed)

    asked = [
        asyncio.ensure_future(look(group, resource))
        for group in groups
        for resource in group.resources
        if RESOURCE_KINDS[resource.kind].scripted
    ]
    if not asked:
        return []
    done, late = await asyncio.wait(asked, timeout=MOST)
    for task in late:
        task.cancel()
    await asyncio.gather(*late, return_exceptions=True)
    return [problem for task in asked if task in done and (problem := task.result()) is not None]


async def _untold(config: Config, node: str, group: GroupConfig, resource: ResourceConfig) -> str:
    """Why it can't be told whether the resource runs here; "" if it can."""
    nodes = config.spec.group(group.name).nodes or config.spec.names
    around = Surroundings(
        config.spec.name, node, config.spec.names, group.name, config.state_dir, group_nodes=nodes, candidate=False
    )
    asked = RESOURCE_KINDS[resource.kind].build(resource, around)
    try:
        await asked.prepare()
        status, problem = await status_of(resource, asked)
    except NotAsked as error:
        return f"its status can't be checked now: {error}"
    finally:
        await asked.close()
    return problem or "it is neither running nor stopped" if status is ResourceStatus.FAILED else ""
