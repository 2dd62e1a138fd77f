"""Which resource of a group a fault hits, who notices that, and which time-outs bound the group's starts and stops."""

from __future__ import annotations

from hamgr.config.model import GroupConfig, ResourceConfig

SERVICE_KINDS = frozenset({"lsb", "ocf", "heartbeat", "command", "process", "systemd"})
"""The kinds of resources that run a program which can die."""

_WATCHING_KINDS = frozenset({"process", "systemd"})
"""They tell by themselves that they have ended."""

_CHECK_KINDS = frozenset({"tcp", "http", "check"})
_FALL = 2
"""So many times a check must fail, unless the file says otherwise."""

KERNEL_KINDS = frozenset({"vip", "route"})
"""They start and stop within milliseconds."""


def mortal(group: GroupConfig) -> ResourceConfig | None:
    """The service that dies: the one that is noticed last. Of several such, the last one in the group."""
    services = [one for one in reversed(group.resources) if one.kind in SERVICE_KINDS]
    return max(services, key=noticed_after, default=None)


def noticed_after(resource: ResourceConfig) -> float:
    """Seconds, if it fails right after its monitor has run."""
    times = int(str(resource.options.get("fall", _FALL))) if resource.kind in _CHECK_KINDS else 1
    return 0.0 if resource.kind in _WATCHING_KINDS else times * resource.monitor_interval


def service_watcher(group: GroupConfig) -> ResourceConfig | None:
    """Who first notices that the service is dead: its own monitor, or a check that stands behind it."""
    if (service := mortal(group)) is None:
        return None
    behind = group.resources[group.resources.index(service) :]
    return min((service, *(one for one in behind if one.kind in _CHECK_KINDS)), key=noticed_after)


def disk_watcher(group: GroupConfig) -> ResourceConfig | None:
    """Who notices that the disk is lost. A file system stays mounted, so only one with `probe = true` does."""
    probing = [one for one in group.resources if one.kind == "filesystem" and one.options.get("probe") is True]
    return min(probing, key=noticed_after, default=None)


def slow_resources(group: GroupConfig) -> list[ResourceConfig]:
    """Those among which the time of a start or a stop is spent."""
    services = [one for one in group.resources if one.kind in SERVICE_KINDS]
    return services or [one for one in group.resources if one.kind not in KERNEL_KINDS] or list(group.resources)


def start_limit(group: GroupConfig) -> float:
    """A start that needs more seconds than this fails."""
    return sum(one.start_timeout for one in slow_resources(group))


def stop_limit(group: GroupConfig) -> float:
    return sum(one.stop_timeout for one in slow_resources(group))
