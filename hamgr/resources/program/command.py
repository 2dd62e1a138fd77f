"""A service that is started, stopped and checked by three commands of its own."""

from __future__ import annotations

from hamgr.config.model import ResourceConfig
from hamgr.resources.program.three_commands import ThreeCommands
from hamgr.resources.program_options import environment, words
from hamgr.resources.resource import Surroundings


class Command(ThreeCommands):
    """Options: start, stop, check, stopped_code, environment."""

    def __init__(self, config: ResourceConfig, surroundings: Surroundings) -> None:
        commands = {"start": words(config, "start"), "stop": words(config, "stop"), "status": words(config, "check")}
        stopped_code = int(str(config.options["stopped_code"]))
        super().__init__(config, commands, environment(config), stopped_code, surroundings, {})
