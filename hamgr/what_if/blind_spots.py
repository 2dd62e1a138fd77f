"""What a configuration has that the model can't see, so that its answers may be too kind."""

from __future__ import annotations

from collections.abc import Iterator

from hamgr.config.durations import show
from hamgr.config.model import Config, GroupConfig
from hamgr.faults.outcome import Times
from hamgr.faults.services import slow_resources
from hamgr.machine.words import first_few

_AGENTS = (
    (("IPaddr", "IPaddr2", "IPv6addr"), "a lost client network", "vip"),
    (("Filesystem",), "a lost shared disk", "filesystem"),
)
"""OCF agents, the fault that is not seen with them, and the kind of resource with which it is."""

MOST_NAMED = 4


def blind_spots(config: Config, times: Times) -> Iterator[str]:
    """In sentences."""
    for agents, fault, kind in _AGENTS:
        if groups := [group.name for group in config.groups if _uses(group, agents)]:
            named = first_few(groups, MOST_NAMED)
            yield f"{fault} is not tried for {named}: that needs a `{kind}` resource in place of the OCF agent"
    for group in config.groups:
        services = slow_resources(group)
        for verb, needed, limits in (
            ("start", times.start.get(group.name, 0.0), [one.start_timeout for one in services]),
            ("stop", times.stop.get(group.name, 0.0), [one.stop_timeout for one in services]),
        ):
            if min(limits, default=needed) < needed <= sum(limits):
                yield (
                    f"{group.name} needs {show(round(needed, 1))} to {verb}, and one of its services has a"
                    f" {verb}_timeout of {show(min(limits))}. The {verb} fails if that service needs most of the time"
                )


def _uses(group: GroupConfig, agents: tuple[str, ...]) -> bool:
    named = (str(one.options.get("agent", "")) for one in group.resources if one.kind == "ocf")
    return any(name.replace("/", ":").rpartition(":")[2] in agents for name in named)
