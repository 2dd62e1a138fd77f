"""Cures that only change a setting. Each function offers those that fit a verdict and a group, the likeliest first."""

from __future__ import annotations

import math
from collections.abc import Iterator

from hamgr.config.durations import show
from hamgr.config.model import Config, GroupConfig
from hamgr.core.cluster import GroupSpec, Mode, Timing
from hamgr.core.effects import Kind
from hamgr.faults.services import SERVICE_KINDS, noticed_after, slow_resources, start_limit, stop_limit
from hamgr.what_if.changes import Changes, Cure, Key
from hamgr.what_if.hardware_cures import Offer, listed
from hamgr.what_if.harm import Verdict
from hamgr.what_if.times import completed

USUAL_MONITOR = 10.0
USUAL_RESTARTS = 1
"""The defaults. Only what is slower than they are counts as a weakness."""


def _group(config: Config, name: str) -> GroupConfig:
    return next(group for group in config.groups if group.name == name)


def _of_resource(group: GroupConfig, name: str, key: str) -> Key:
    return ("group", group.name, "resource", [one.name for one in group.resources].index(name), key)


def for_timeouts(verdict: Verdict) -> Iterator[Offer]:
    config, times = verdict.config, completed(verdict.config, verdict.setting.times)
    cures = []
    for what, needs, limit in (("start", times.start, start_limit), ("stop", times.stop, stop_limit)):
        for name in dict.fromkeys(group for _, group in verdict.told(Kind.GROUP_FAILED, f"{what} did not end")):
            group, key, enough = _group(config, name), f"{what}_timeout", show(math.ceil(2 * needs[name]))
            slow = [one.name for one in slow_resources(group)]
            weakness = f"{name} needs {show(needs[name])} to {what}, and its {key} is {show(limit(group))}"
            changes = {_of_resource(group, one, key): enough for one in slow}
            cures.append(Cure(weakness, f'Set {key} = "{enough}" for its resource {listed(slow)}', changes))
    if cures:
        yield tuple(cures)


def _with_leaders(config: Config, name: str) -> list[GroupSpec]:
    """The group, and those that it needs."""
    found = [config.spec.group(name)]
    for group in found:
        found += [one for one in map(config.spec.group, (*group.together_with, *group.after)) if one not in found]
    return found


def for_placement(verdict: Verdict, name: str) -> Iterator[Offer]:
    spec, topology = verdict.config.spec, verdict.topology
    for group in _with_leaders(verdict.config, name):
        if group.nodes and (others := [node for node in spec.names if node not in group.nodes]):
            sites = {topology.site_of(node) for node in group.nodes}
            where = f"at the site {min(sites)}" if len(sites) == 1 and "" not in sites else f"on {listed(group.nodes)}"
            weakness = f"{group.name} may run only {where if group.nodes[1:] else f'on {group.nodes[0]}'}"
            changes: Changes = {("group", group.name, "nodes"): [*group.nodes, *others]}
            yield (Cure(weakness, f"Add {listed(others)} to its nodes", changes),)
        if group.apart_from:
            weakness = f"{group.name} never runs beside {listed(group.apart_from)}, also when no other node is left"
            yield (Cure(weakness, "Remove its apart_from", {("group", group.name, "apart_from"): None}),)
        if group.needs:
            yield (_room(verdict.config),)


def _room(config: Config) -> Cure:
    needs: dict[str, int] = {}
    for what, amount in (need for group in config.spec.groups if group.enabled for need in group.needs):
        needs[what] = needs.get(what, 0) + amount
    changes: Changes = {
        ("node", node, "capacity", what): amount for node in config.spec.names for what, amount in needs.items()
    }
    wanted = ", ".join(f"{what} = {amount}" for what, amount in needs.items())
    return Cure("The nodes that are left have no room for all groups", f"Give each node {wanted}", changes)


def for_approval(verdict: Verdict, name: str) -> Iterator[Offer]:
    spec, advice = verdict.config.spec, 'Set mode = "automatic"'
    if spec.mode is not Mode.AUTOMATIC:
        yield (Cure(f'The cluster has mode = "{spec.mode.value}"', advice, {("cluster", "mode"): "automatic"}),)
        return
    for group in _with_leaders(verdict.config, name):
        if group.mode is not Mode.AUTOMATIC:
            changes: Changes = {("group", group.name, "mode"): "automatic"}
            yield (Cure(f'{group.name} has mode = "{group.mode.value}"', advice, changes),)


def for_disk(verdict: Verdict, name: str) -> Iterator[Offer]:
    group = _group(verdict.config, name)
    mounts = [one.name for one in group.resources if one.kind == "filesystem"]
    changes = {_of_resource(group, one, "probe"): True for one in mounts}
    yield (Cure(f"Nothing notices when {name} loses its disk", f"Set probe = true for {listed(mounts)}", changes),)


def for_staying(verdict: Verdict, name: str) -> Iterator[Offer]:
    for group in _with_leaders(verdict.config, name):
        if group.stickiness:
            weakness = f"{group.name} has stickiness = {group.stickiness}, so it stays behind a dead cable"
            yield (Cure(weakness, "Remove its stickiness", {("group", group.name, "stickiness"): None}),)
    yield from for_placement(verdict, name)
    yield from for_approval(verdict, name)


def for_slowness(verdict: Verdict, name: str) -> Iterator[Offer]:
    config, damage = verdict.config, verdict.damage
    spec, group, policy = config.spec, _group(config, name), config.spec.group(name)
    if name in damage.services_died or any(name == one for one, _ in damage.services_broken) or damage.disks_lost:
        watched = [one for one in group.resources if one.kind in SERVICE_KINDS or one.options.get("probe") is True]
        if slow := [one for one in watched if noticed_after(one) > USUAL_MONITOR]:
            weakness = f"A monitor looks at {name} only every {show(max(map(noticed_after, slow)))}"
            advice = f'Set monitor_interval = "{show(USUAL_MONITOR)}" for {listed(one.name for one in slow)}'
            yield (
                Cure(
                    weakness, advice, {_of_resource(group, one.name, "monitor_interval"): USUAL_MONITOR for one in slow}
                ),
            )
        if policy.restarts > USUAL_RESTARTS:
            changes: Changes = {
                ("group", name, "restarts"): USUAL_RESTARTS,
                ("group", name, "migration_threshold"): None,
            }
            weakness = f"{name} is restarted {policy.restarts} times before it moves"
            yield (Cure(weakness, f"Set restarts = {USUAL_RESTARTS}", changes),)
        return
    for owner, key, delay in (
        ("The cluster", ("cluster", "takeover_delay"), spec.takeover_delay),
        (name, ("group", name, "takeover_delay"), policy.takeover_delay),
    ):
        if delay:
            yield (Cure(f"{owner} has a takeover_delay of {show(delay)}", "Remove it", {key: None}),)
    usual = Timing().deadtime
    if spec.timing.deadtime > usual:
        advice = f'Set deadtime = "{show(usual)}" or less, and let hamgr derive the rest of [timing]'
        yield (Cure(f"deadtime is {show(spec.timing.deadtime)}", advice, {("timing",): {"deadtime": usual}}),)
    if spec.health_delay > max(usual, spec.timing.deadtime):
        weakness = f"A dead cable counts only after a health_delay of {show(spec.health_delay)}"
        yield (Cure(weakness, "Remove it", {("cluster", "health_delay"): None}),)
