"""Runs one agent as a plain process of its own session, with bounded output and a deadline."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import signal
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from hamgr.config.model import FenceDeviceConfig
from hamgr.machine.spare import NotAsked, insist, lack, no_process
from hamgr.machine.spawn import by_shell, why_not_loaded

OUTPUT_LIMIT = 64 * 1024
"""Bytes of stdout, and of stderr, that are kept; an agent that says more is read on, and not kept."""


@dataclass(frozen=True, slots=True)
class AgentExit:
    """How a call of an agent ended. code: negative for a signal, None if it was killed at its time-out. left: done when
    a killed one that hangs in the kernel is gone; None if it is."""

    code: int | None
    stdout: str
    stderr: str
    seconds: float
    left: asyncio.Future[Any] | None = None


GENTLY = 0.5
"""Seconds between SIGTERM and SIGKILL: a BMC has few sessions, and an agent that can end its own does."""

DYING = 1.0
"""Seconds in which a killed agent is gone, unless it hangs in the kernel: on a disk without a path, say."""


class AgentNotRun(Exception):
    """The agent could not be started: missing or not executable. Trying again won't help."""


def signal_group(leader: int, number: signal.Signals) -> None:
    """To an agent and everything it started. The leader must not have been reaped."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, number)


async def _drain(stream: asyncio.StreamReader, limit: int) -> bytes:
    kept = bytearray()
    while chunk := await stream.read(OUTPUT_LIMIT):
        kept += chunk[: limit - len(kept)]
    return bytes(kept)


def agent_stdin(device: FenceDeviceConfig, action: str) -> str:
    """What an agent reads for one call (FenceAgentAPI.md): its options, whom it is about, and what to do."""
    options = {name: value for name, value in device.options.items() if name not in ("action", "option", "nodename")}
    lines = {**options, "nodename": device.node, "action": action}
    return "".join(f"{name}={value}\n" for name, value in lines.items())


async def run_process(argv: Sequence[str], stdin: str, timeout: float, output_limit: int = OUTPUT_LIMIT) -> AgentExit:
    """Run to its end, or kill its process group after timeout seconds. Raises AgentNotRun."""
    try:
        return await insist(functools.partial(_run_process, argv, stdin, timeout, output_limit))
    except NotAsked as error:
        raise AgentNotRun(str(error)) from error


async def _run_process(argv: Sequence[str], stdin: str, timeout: float, output_limit: int) -> AgentExit:
    """Raises AgentNotRun, and NotAsked."""
    began = time.monotonic()
    pipe = asyncio.subprocess.PIPE
    try:
        process = await asyncio.create_subprocess_exec(
            *by_shell(argv), stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True
        )
    except (OSError, RuntimeError) as error:
        if lack(error) or (isinstance(error, OSError) and no_process(error)):
            raise NotAsked(f"{argv[0]} can't be run now: {lack(error) or error}") from error
        if isinstance(error, RuntimeError):
            raise
        raise AgentNotRun(f"{argv[0]}: {error.strerror}") from None
    assert process.stdin is not None
    assert process.stdout is not None
    assert process.stderr is not None
    with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # one that reads nothing, or could not be loaded
        process.stdin.write(stdin.encode())
    process.stdin.close()
    output = asyncio.gather(_drain(process.stdout, output_limit), _drain(process.stderr, OUTPUT_LIMIT), process.wait())
    try:
        await asyncio.wait({output}, timeout=timeout)
        timed_out = not output.done()
        if timed_out:
            signal_group(process.pid, signal.SIGTERM)
            await asyncio.wait({output}, timeout=GENTLY)
    finally:
        # Also after a cancellation: an agent never outlives the call that started it.
        if not output.done():
            signal_group(process.pid, signal.SIGKILL)
            output.add_done_callback(lambda left: left.cancelled() or left.exception())  # nobody may await it
    if timed_out and not (await asyncio.wait({output}, timeout=DYING))[0]:
        said = "it was killed, but hangs in the kernel, and may still take effect"
        return AgentExit(None, "", said, time.monotonic() - began, output)  # the next device must have its turn
    stdout, stderr, code = await output
    said = stderr.decode(errors="replace")
    if not timed_out and (reason := why_not_loaded(argv[0], code, said)):
        raise AgentNotRun(f"{argv[0]}: {reason}")
    return AgentExit(None if timed_out else code, stdout.decode(errors="replace"), said, time.monotonic() - began)
