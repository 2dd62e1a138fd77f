"""Which services run where, by the stand-ins' diary and by their processes. hamgr is not asked."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from hamgr.guard import descendants
from hamgr.rehearsal import places
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.stand_ins import SCRIPT, StandIn
from hamgr.resources.descendants import Descendants
from hamgr.resources.resource import Surroundings
from hamgr.resources.start_marks import StartMark

_PIPE_BYTES = 1 << 20
"""More than a pipe holds, so that no read ends within a line."""


@dataclass(slots=True)
class _Begun:
    """A stand-in from the beginning of its start to the end of its stop. processes: pidfds, by watched resource."""

    running: bool = False
    processes: list[set[int]] = field(default_factory=list)


class Services:
    """first_process: of a node that is on. two_owners: the groups that were begun on two nodes at once. changed: the
    loop's time of the last start or stop."""

    def __init__(self, plan: Plan, first_process: Callable[[str], int]) -> None:
        self._plan = plan
        self._first_process = first_process
        self._nodes = {machine: node for node, machine in plan.wiring.machines.items()}
        self._stand_ins = {one.number: one for cast in plan.casts.values() for one in cast.stand_ins}
        self._begun: dict[tuple[str, StandIn], _Begun] = {}
        self._checked: dict[StandIn, asyncio.Event] = {}
        self._loop = asyncio.get_running_loop()
        self.two_owners: set[str] = set()
        self.changed = 0.0
        places.STAND_IN.write_text(SCRIPT)
        places.STAND_IN.chmod(0o755)
        for pipe in (places.DIARY, places.SILENCE):
            os.mkfifo(pipe)
        self._diary = os.open(places.DIARY, os.O_RDWR | os.O_NONBLOCK)
        self._loop.add_reader(self._diary, self.read)

    def whole(self, group: str) -> set[str]:
        """The nodes on which all of the group's stand-ins run."""
        stand_ins = self._plan.casts[group].stand_ins
        return {node for node in self._plan.spec.names if all(self._runs(node, one) for one in stand_ins)}

    def holds(self, node: str) -> bool:
        return any(owner == node for owner, _ in self._begun)

    def read(self) -> None:
        with contextlib.suppress(BlockingIOError):
            for line in os.read(self._diary, _PIPE_BYTES).decode().splitlines():
                machine, number, word = line.split()
                self._note(self._nodes[machine], self._stand_ins[int(number)], word)

    def forget(self, node: str) -> None:
        """It has lost its power."""
        self.read()
        for owner, stand_in in list(self._begun):
            if owner == node:
                self._end(node, stand_in)

    async def next_check(self, stand_in: StandIn) -> None:
        """Until hamgrd has checked it again."""
        self._checked[stand_in] = asyncio.Event()
        await self._checked[stand_in].wait()

    def kill(self, stand_in: StandIn, node: str) -> None:
        """If it runs there."""
        if not self._runs(node, stand_in):
            return
        self._begun[node, stand_in].running = False
        # The stand-in behind real services stays, so that hamgrd must notice their end by their own checks.
        if not (stand_in.watched and stand_in.polled):
            self._memory(node, stand_in).unlink(missing_ok=True)
        for pid in (pid for pids in self._processes(node, stand_in) for pid in pids):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def refuse_starts(self, stand_in: StandIn, node: str) -> None:
        (self._home(node) / places.BROKEN / str(stand_in.number)).touch()

    def lose_disk(self, stand_in: StandIn, node: str) -> None:
        """As a `filesystem` does: it can't be mounted, and if it is mounted, only a probe notices."""
        self.refuse_starts(stand_in, node)
        if (node, stand_in) in self._begun:
            self._begun[node, stand_in].running = False
            self._memory(node, stand_in).with_suffix(".lost").touch()
            if stand_in.probes:
                self._memory(node, stand_in).unlink(missing_ok=True)

    def slow_down(self) -> None:
        places.STRUCK.touch()

    def mend(self) -> None:
        places.STRUCK.unlink(missing_ok=True)
        for home in map(self._home, self._plan.spec.names):
            for file in (home / places.BROKEN).iterdir():
                file.unlink()
            # A file system that has lost its disk does not recover: its next check fails.
            for file in list((home / places.MEMORY).glob("*.lost")):
                file.unlink()
                file.with_suffix("").unlink(missing_ok=True)

    def _home(self, node: str) -> Path:
        return places.home(self._plan.wiring.machines[node])

    def _memory(self, node: str, stand_in: StandIn) -> Path:
        """The file by which the stand-in knows that it runs."""
        return self._home(node) / places.MEMORY / str(stand_in.number)

    def _runs(self, node: str, stand_in: StandIn) -> bool:
        return (node, stand_in) in self._begun and self._begun[node, stand_in].running

    def _note(self, node: str, stand_in: StandIn, word: str) -> None:
        if word == "checked":
            self._checked.pop(stand_in, asyncio.Event()).set()
            return
        self.changed = self._loop.time()
        if word == "stopped":
            self._end(node, stand_in)
            return
        if any(owner != node and one.group == stand_in.group for owner, one in self._begun):
            self.two_owners.add(stand_in.group)
        begun = self._begun.setdefault((node, stand_in), _Begun())
        begun.running = word == "running"
        if word == ("running" if stand_in.polled else "starting"):
            self._watch(node, stand_in, begun)

    def _watch(self, node: str, stand_in: StandIn, begun: _Begun) -> None:
        """A process that is killed writes no diary."""
        self._unwatch(begun)
        for pids in self._processes(node, stand_in):
            begun.processes.append(living := set())
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    living.add(pidfd := os.pidfd_open(pid))
                    self._loop.add_reader(pidfd, self._died, node, stand_in, living, pidfd)
        if not stand_in.polled and not any(begun.processes):
            self._end(node, stand_in)

    def _died(self, node: str, stand_in: StandIn, living: set[int], pidfd: int) -> None:
        self.read()
        if pidfd not in living:
            return
        self._close(living, pidfd)
        if not living and stand_in.polled:
            self._begun[node, stand_in].running = False
        elif not living:
            self._end(node, stand_in)

    def _processes(self, node: str, stand_in: StandIn) -> list[list[int]]:
        """Of each watched resource, by the mark that hamgrd gives to all that a start leaves behind."""
        if not stand_in.watched:
            return []
        marked, here = descendants.started(), _namespace(self._first_process(node))
        around = Surroundings(group=stand_in.group, state_dir=places.HERE / places.STATE)
        numbers = [str(Descendants(StartMark(around, name).path).number) for name in stand_in.watched]
        found = [[pid for pid in marked.get(number, ()) if _namespace(pid) == here] for number in numbers]
        # hamgrd has the mark itself while it starts the stand-in, and so all its children seem to.
        return found if stand_in.polled else [[pid for pid in found[0] if _is_stand_in(pid, stand_in)]]

    def _end(self, node: str, stand_in: StandIn) -> None:
        self._unwatch(self._begun.pop((node, stand_in), _Begun()))

    def _unwatch(self, begun: _Begun) -> None:
        while begun.processes:
            for pidfd in list(living := begun.processes.pop()):
                self._close(living, pidfd)

    def _close(self, living: set[int], pidfd: int) -> None:
        living.remove(pidfd)
        self._loop.remove_reader(pidfd)
        os.close(pidfd)


def _is_stand_in(pid: int, stand_in: StandIn) -> bool:
    try:
        return f"\0run\0{stand_in.number}\0".encode() in Path(f"/proc/{pid}/cmdline").read_bytes()
    except OSError:
        return False


def _namespace(pid: int) -> str:
    try:
        return os.readlink(f"/proc/{pid}/ns/pid")
    except OSError:
        return ""
