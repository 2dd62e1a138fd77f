"""`kind = "command"`: a service with commands of its own to start, stop and check it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from hamgr.config.kinds import Fact
from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.resources.program_options import check_environment, check_words, missing_programs
from hamgr.resources.resource import Option, Resource, ResourceKind, Surroundings


def _check_code(value: int) -> str:
    return "" if 1 <= value <= 255 else "an exit code from 1 to 255"


def _problems_here(options: Mapping[str, OptionValue]) -> Iterable[Fact]:
    return missing_programs(options, ("start", "stop", "check"))


def _build(config: ResourceConfig, surroundings: Surroundings) -> Resource:
    from hamgr.resources.program.command import Command

    return Command(config, surroundings)


KIND = ResourceKind(
    (
        Option("start", list, required=True, check=check_words),
        Option("stop", list, required=True, check=check_words),
        Option("check", list, required=True, check=check_words),
        Option("stopped_code", int, default=3, check=_check_code),
        Option("environment", dict, default={}, check=check_environment),
    ),
    _build,
    _problems_here,
    scripted=True,
)
