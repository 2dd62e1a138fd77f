"""A rehearsal, from outside its sandbox.

with Rehearsal(topology, plan_of(topology, times)) as rehearsal:
    result = rehearsal.run(predict(topology, faults, times))

The sandbox lives in memory and ends with this process, however that ends.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from multiprocessing import Pipe
from typing import Self

from hamgr.faults.damage import damage_of
from hamgr.faults.outcome import Outcome
from hamgr.faults.topology import Topology
from hamgr.lab.namespaces import LabError, is_rootless, lab_environment, new_world, require_tools, search_path
from hamgr.rehearsal.errors import RehearsalFailed
from hamgr.rehearsal.orders import Breakdown, Order, Trial
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.rest import patience_for
from hamgr.rehearsal.verdict import Result

_PASSED_ON = ("PYTHONPATH", "TZ")
"""Of the environment. Other variables may name the real machine's sockets, or hold secrets."""
_LAST_WORDS = 2000


class Rehearsal:
    """Raises RehearsalFailed if this machine lacks something."""

    def __init__(self, topology: Topology, plan: Plan) -> None:
        self._topology, self._plan = topology, plan
        _check_machine(plan)
        self._channel, theirs = Pipe()
        environment = {name: os.environ[name] for name in _PASSED_ON if name in os.environ}
        command = [sys.executable, "-P", "-m", "hamgr.rehearsal.world", str(theirs.fileno())]
        self._errors = os.memfd_create("errors")
        with theirs:
            self._world = subprocess.Popen(
                new_world(command, is_rootless()),
                stdin=subprocess.PIPE,
                stdout=self._errors,
                stderr=self._errors,
                env=lab_environment(sys.executable, {**environment, "LANG": "C.UTF-8"}),
                cwd="/",
                start_new_session=True,
                pass_fds=[theirs.fileno()],
            )
        self._send(plan)

    def run(self, foretold: Outcome) -> Result:
        """Let the same faults happen for real. Raises RehearsalFailed."""
        damage = damage_of(self._topology, foretold.faults)
        before = {one.group: one.before for one in foretold.groups}
        before = {group.name: before.get(group.name, "") for group in self._plan.spec.groups}
        self._send(Order(foretold.faults, damage, patience_for(self._topology, damage, foretold), before))
        try:
            answer: Trial | Breakdown = self._channel.recv()
        except (EOFError, OSError):
            raise RehearsalFailed(self._why_it_ended()) from None
        if isinstance(answer, Breakdown):
            raise RehearsalFailed(answer.why, answer.logs)
        return Result(foretold, answer)

    def close(self) -> None:
        """Returns when no process of the sandbox is left."""
        self._world.communicate()
        self._channel.close()
        os.close(self._errors)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _send(self, message: Plan | Order) -> None:
        with contextlib.suppress(OSError):  # the next read tells why the sandbox has ended
            self._channel.send(message)

    def _why_it_ended(self) -> str:
        self._world.communicate()
        start = max(0, os.fstat(self._errors).st_size - _LAST_WORDS)
        said = os.pread(self._errors, _LAST_WORDS, start).decode(errors="replace").strip()
        if said.startswith("unshare:") and "execute" not in said:
            return f"{said}. A rehearsal needs root, or a kernel that allows user namespaces"
        return f"the sandbox has ended: {said or 'it was killed, perhaps for lack of memory'}"


def _check_machine(plan: Plan) -> None:
    if plan.needs_root and is_rootless():
        raise RehearsalFailed("real services, a disk link and a disk arbiter need root: run the command with sudo")
    tools = ["unshare", "pivot_root", "nft", *["ipmi_sim"] * bool(plan.devices)]
    tools += ["mkfs.ext4", "mount"] if any(cast.mounts for cast in plan.casts.values()) else []
    try:
        require_tools(tools, search_path(sys.executable))
    except LabError as error:
        raise RehearsalFailed(str(error).replace("the lab", "a rehearsal")) from None
