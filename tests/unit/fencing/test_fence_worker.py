"""What the warm fence worker keeps in memory."""

from __future__ import annotations

import importlib.metadata
import socket
import subprocess
import sys

from hamgr.fencing.worker import MODULES, frame
from hamgr.fencing.worker_client import WarmWorker


def test_it_knows_every_fence_agent_that_is_installed_with_hamgr() -> None:
    scripts = importlib.metadata.distribution("hamgr").entry_points
    agents = {script.name: script.value for script in scripts if script.name.startswith("fence_hamgr_")}
    assert agents == {name: f"{module}:main" for name, module in MODULES.items()}


async def test_it_keeps_only_the_configured_agents_warm() -> None:
    worker = WarmWorker({"fence_hamgr_null", "fence_apc"})
    try:
        await worker.start(30)
        assert worker.agents == {"fence_hamgr_null"}
    finally:
        await worker.close()


def test_an_older_daemon_names_no_agents_and_gets_all() -> None:
    ours, its = socket.socketpair()
    command = [sys.executable, "-m", "hamgr.fencing.worker", str(its.fileno())]
    with its, subprocess.Popen(command, pass_fds=[its.fileno()]), ours:
        ours.settimeout(30)
        assert ours.recv(4096) == frame({"agents": sorted(MODULES)})
