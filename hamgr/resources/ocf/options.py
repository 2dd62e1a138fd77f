"""Reads the options of an OCF resource, for the check of a file and for the calls of its agent."""

from __future__ import annotations

from collections.abc import Mapping

from hamgr.config.model import OptionValue
from hamgr.resources.ocf.agent import DEFAULT_ROOT, Agent, parse


def agent_of(options: Mapping[str, OptionValue]) -> Agent:
    return parse(str(options["agent"]), str(options.get("ocf_root", DEFAULT_ROOT)))


def parameters_of(options: Mapping[str, OptionValue]) -> dict[str, str]:
    parameters = options.get("parameters", {})
    assert isinstance(parameters, dict)
    return parameters


def level_of(options: Mapping[str, OptionValue]) -> int:
    return int(str(options.get("check_level", 0)))
