"""Finds this machine's warnings about a pushed configuration. A warning never stops a push."""

from __future__ import annotations

import asyncio
import base64
import json
import pickle
import sys
from collections.abc import Iterable

from hamgr.config.local import local_warnings
from hamgr.config.model import Config
from hamgr.config.problems import ConfigWarning
from hamgr.fencing.process import AgentNotRun, run_process

PATIENCE = 15.0
"""Seconds; far less than the node that pushes waits for an answer."""


def worded(warnings: Iterable[ConfigWarning]) -> tuple[str, ...]:
    return tuple(f"{warning.key}: {warning.text}" for warning in warnings)


async def warnings_here(old: Config, new: Config, node: str) -> tuple[str, ...]:
    """Agents and systemd are slow to ask. Another process asks them, and only if their part of the file changes."""
    try:
        if (old.groups, old.fence_devices, old.tls, old.admin) == (new.groups, new.fence_devices, new.tls, new.admin):
            return worded(await asyncio.to_thread(local_warnings, new, node))
        command = [sys.executable, "-m", "hamgr.health.node_check", "pushed"]
        ended = await run_process(command, base64.b64encode(pickle.dumps((new, node))).decode(), PATIENCE)
        return tuple(json.loads(ended.stdout))
    except (AgentNotRun, OSError, ValueError):
        return (f"the search for warnings did not finish; run `hamgr check --node {node}` on {node}",)
