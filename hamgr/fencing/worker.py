"""The warm worker's own program: forks a child with the agent already imported for each call it is asked for.

`python -m hamgr.fencing.worker FD [AGENT,...]`: it imports only the agents that are named; without a list, all.

Talks over the Unix socket FD: frames of a 4-byte length and a JSON object. In: id, agent, stdin,
timeout; or cancel. Out: agents (once, when ready); then id, code (null: killed at the time-out), stdout, stderr; or
id, not_asked (why no process could be made).
It ends, with all agents, at the end of the socket: that is, with the daemon.
"""

from __future__ import annotations

import contextlib
import ctypes
import gc
import importlib
import json
import os
import selectors
import signal
import socket
import struct
import sys
import time
import traceback
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

OUTPUT_LIMIT = 64 * 1024
GENTLY = 0.5
"""Seconds between SIGTERM and SIGKILL of an agent that had its time."""
LENGTH = struct.Struct("!I")
_PR_SET_PDEATHSIG = 1

MODULES = {
    f"fence_hamgr_{name}": f"fence_agents.{name}"
    for name in ("disk", "ipmi", "manual", "null", "scsi", "ssh", "stonith")
}
"""As the scripts in pyproject.toml. To ask importlib.metadata for them would cost 2 MB for good."""


def frame(message: dict[str, Any]) -> bytes:
    body = json.dumps(message).encode()
    return LENGTH.pack(len(body)) + body


@dataclass(slots=True)
class _Call:
    number: int
    pid: int
    pidfd: int
    deadline: float
    pipes: dict[int, bytearray]
    told: bool = field(default=False)
    killed: bool = field(default=False)


def our_agents(names: Iterable[str]) -> dict[str, Callable[[], int]]:
    """Those of them that come with hamgr, imported."""
    return {name: importlib.import_module(MODULES[name]).main for name in names if name in MODULES}


class Worker:
    """Serves one daemon until its socket ends."""

    def __init__(self, daemon: socket.socket, agents: dict[str, Callable[[], int]]) -> None:
        self._daemon = daemon
        self._agents = agents
        self._selector = selectors.DefaultSelector()
        self._selector.register(daemon, selectors.EVENT_READ)
        self._calls: dict[int, _Call] = {}
        self._received = bytearray()
        self._prctl = ctypes.CDLL(None).prctl

    def serve(self) -> None:
        self._send({"agents": sorted(self._agents)})
        try:
            while self._turn():
                pass
        finally:
            for call in list(self._calls.values()):
                self._kill(call)

    def _turn(self) -> bool:
        nearest = min((c.deadline for c in self._calls.values() if not c.killed), default=None)
        wait = None if nearest is None else max(0.0, nearest - time.monotonic())
        for key, _ in self._selector.select(wait):
            if key.fileobj is self._daemon:
                data = self._daemon.recv(OUTPUT_LIMIT)
                if not data:
                    return False
                self._received += data
                self._take_requests()
            elif key.data is not None:
                self._progress(key.data, key.fd)
        now = time.monotonic()
        for call in self._calls.values():
            if call.deadline <= now and not call.killed:
                if call.told:
                    self._kill(call)
                else:
                    # A BMC has few sessions, and our agents end their own on SIGTERM.
                    call.told, call.deadline = True, now + GENTLY
                    self._signal(call, signal.SIGTERM)
        return True

    def _take_requests(self) -> None:
        while len(self._received) >= LENGTH.size:
            (length,) = LENGTH.unpack_from(self._received)
            end = LENGTH.size + length
            if len(self._received) < end:
                return
            request = json.loads(bytes(self._received[LENGTH.size : end]))
            del self._received[:end]
            if "cancel" in request:
                for call in self._calls.values():
                    if call.number == request["cancel"]:
                        self._kill(call)
            else:
                self._start(request)

    def _start(self, request: dict[str, Any]) -> None:
        """Or say that no process can be made for it."""
        opened: list[int] = []
        parent = os.getpid()
        try:
            opened.append(os.memfd_create("stdin"))
            os.write(opened[0], request["stdin"].encode())
            os.lseek(opened[0], 0, os.SEEK_SET)
            opened += os.pipe()
            opened += os.pipe()
            pid = os.fork()
        except OSError as error:
            for fd in opened:
                os.close(fd)
            self._send({"id": request["id"], "not_asked": error.strerror})
            return
        stdin, out_read, out_write, err_read, err_write = opened
        if pid == 0:
            self._become(request["agent"], parent, (stdin, out_write, err_write))
        for fd in (stdin, out_write, err_write):
            os.close(fd)
        call = _Call(
            request["id"],
            pid,
            os.pidfd_open(pid),
            time.monotonic() + request["timeout"],
            {out_read: bytearray(), err_read: bytearray()},
        )
        self._calls[pid] = call
        for fd in (call.pidfd, *call.pipes):
            if fd != call.pidfd:
                os.set_blocking(fd, False)
            self._selector.register(fd, selectors.EVENT_READ, call)

    def _become(self, agent: str, parent: int, standard: tuple[int, int, int]) -> None:
        """In the child: be the agent, and never return."""
        code = 1
        try:
            os.setsid()
            self._prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
            if os.getppid() != parent:
                os._exit(code)
            for number, fd in enumerate(standard):
                os.dup2(fd, number)
            os.closerange(3, os.sysconf("SC_OPEN_MAX") if os.sysconf("SC_OPEN_MAX") < 4096 else 4096)
            sys.argv = [agent]
            code = self._agents[agent]()
        except SystemExit as ended:
            code = ended.code if isinstance(ended.code, int) else 1
        except BaseException:
            traceback.print_exc()
        finally:
            with contextlib.suppress(OSError):
                sys.stdout.flush()
                sys.stderr.flush()
            os._exit(code)

    def _progress(self, call: _Call, fd: int) -> None:
        if call.pid not in self._calls:
            return
        if fd in call.pipes:
            self._read(call, fd)
            return
        # Whatever the agent left behind goes with it; unreaped, its process id still names its group.
        self._kill(call, by_deadline=False)
        _, status = os.waitpid(call.pid, 0)
        for pipe in call.pipes:
            while self._read(call, pipe):
                pass
        for open_fd in (call.pidfd, *call.pipes):
            with contextlib.suppress(KeyError):
                self._selector.unregister(open_fd)
            os.close(open_fd)
        del self._calls[call.pid]
        stdout, stderr = (bytes(kept).decode(errors="replace") for kept in call.pipes.values())
        code = None if call.killed or call.told else os.waitstatus_to_exitcode(status)
        self._send({"id": call.number, "code": code, "stdout": stdout, "stderr": stderr})

    def _read(self, call: _Call, fd: int) -> bool:
        try:
            chunk = os.read(fd, OUTPUT_LIMIT)
        except BlockingIOError:
            return False
        if not chunk:
            with contextlib.suppress(KeyError):
                self._selector.unregister(fd)
            return False
        kept = call.pipes[fd]
        kept += chunk[: OUTPUT_LIMIT - len(kept)]
        return True

    def _kill(self, call: _Call, by_deadline: bool = True) -> None:
        call.killed = call.killed or by_deadline
        self._signal(call, signal.SIGKILL, leader=by_deadline)

    def _signal(self, call: _Call, number: signal.Signals, leader: bool = True) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(call.pid, number)
        if leader:
            # The child may not have its own group yet.
            with contextlib.suppress(ProcessLookupError):
                os.kill(call.pid, number)

    def _send(self, message: dict[str, Any]) -> None:
        self._daemon.sendall(frame(message))


def main() -> int:
    # The daemon ends it, by closing the socket; a Ctrl-C at the terminal must not end a fence half-way.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    daemon = socket.socket(fileno=int(sys.argv[1]))
    agents = our_agents(sys.argv[2].split(",") if sys.argv[2:] else MODULES)
    gc.collect()
    gc.freeze()
    with contextlib.suppress(ConnectionError):
        Worker(daemon, agents).serve()
    return 0


if __name__ == "__main__":
    sys.exit(main())
