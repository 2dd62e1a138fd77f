"""`kind = "hook"`: commands that run when the group starts here, stops here, or runs elsewhere."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from hamgr.config.kinds import Fact
from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.resources.program_options import check_environment, check_words, missing_programs
from hamgr.resources.resource import Option, Resource, ResourceKind, Surroundings

COMMANDS = ("start", "stop", "reserve")


def _problems_here(options: Mapping[str, OptionValue]) -> Iterable[Fact]:
    return missing_programs(options, COMMANDS)


def _warnings_here(options: Mapping[str, OptionValue]) -> Iterable[tuple[str, str]]:
    if not options.keys() & COMMANDS:
        yield "start", "this hook has no command, so it does nothing. Set start, stop or reserve"


def _build(config: ResourceConfig, surroundings: Surroundings) -> Resource:
    from hamgr.resources.hook.hook import Hook

    return Hook(config, surroundings)


KIND = ResourceKind(
    (
        *(Option(name, list, check=check_words) for name in COMMANDS),
        Option("strict", bool, default=False),
        Option("environment", dict, default={}, check=check_environment),
    ),
    _build,
    _problems_here,
    warnings_here=_warnings_here,
)
