"""PID 1 of a rehearsal's namespaces: it seals the sandbox, and then carries out one order after the other.

`python -m hamgr.rehearsal.world DESCRIPTOR` gets the plan and the orders over that socket. It ends with its standard
input, and the kernel then frees all that the rehearsal had.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
import traceback
from multiprocessing.connection import Connection
from typing import Any

from hamgr.lab.namespaces import LabError
from hamgr.rehearsal import sandbox
from hamgr.rehearsal.disks import Disks
from hamgr.rehearsal.orders import Breakdown
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.stage import Stage
from hamgr.rehearsal.trials import Trials, take_logs
from hamgr.rehearsal.witness import Witness


async def _serve(channel: Connection, plan: Plan, disks: Disks, shown: list[str]) -> None:
    loop = asyncio.get_running_loop()
    stage = Stage(plan, disks, shown if plan.has_real_services else [])
    witness = Witness(plan, stage.services, stage.first_processes)
    trials = Trials(plan, stage, witness)

    async def take_orders() -> None:
        while True:
            channel.send(await trials.run(await asyncio.to_thread(channel.recv)))

    # A measurement must not go on after any part of it has failed.
    broken: asyncio.Future[None] = loop.create_future()

    def note(_loop: object, context: dict[str, Any]) -> None:
        if not broken.done():
            broken.set_exception(context.get("exception") or LabError(context["message"]))

    loop.set_exception_handler(note)
    await asyncio.gather(take_orders(), witness.run(), broken)


def _end_with_input() -> None:
    os.read(sys.stdin.fileno(), 1)
    os._exit(0)


def main() -> None:
    threading.Thread(target=_end_with_input, daemon=True).start()
    channel = Connection(int(sys.argv[1]))
    os.set_inheritable(channel.fileno(), False)
    os.umask(0o022)
    try:
        plan: Plan = channel.recv()
        disks = Disks(plan)
        shown = sandbox.seal(plan.has_real_services, plan.moving, disks.devices)
        asyncio.new_event_loop().run_until_complete(_serve(channel, plan, disks, shown))
    except LabError as error:
        channel.send(Breakdown(str(error), take_logs()))
    except Exception:
        traceback.print_exc()
    os._exit(1)  # a thread may still wait for an order


if __name__ == "__main__":
    main()
