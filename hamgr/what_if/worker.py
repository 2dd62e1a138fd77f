"""The process that simulates for `hamgr.what_if.pool`. It warms a cluster up once, and forks for each run.

It is a program of its own because the command has gRPC's threads, and such a process must not fork.
"""

from __future__ import annotations

import gc
import os
import sys
import traceback
from multiprocessing.connection import Connection

from hamgr.faults.damage import Damage
from hamgr.what_if.model.cluster import Cluster
from hamgr.what_if.model.warming import warmed_up
from hamgr.what_if.prediction import run


def serve(connection: Connection) -> None:
    """Takes (topology, times, present) or a damage. Answers each damage with its run, or with the text of an error."""
    cluster: Cluster | None = None
    while True:
        order = connection.recv()
        if not isinstance(order, Damage):
            gc.enable()
            cluster = warmed_up(*order)
            gc.disable()  # a collection would copy all pages into each child
            continue
        assert cluster is not None
        child = os.fork()
        if not child:
            _answer(connection, cluster, order)
        if os.waitpid(child, 0)[1]:
            return


def _answer(connection: Connection, cluster: Cluster, damage: Damage) -> None:
    code = 1
    try:
        try:
            connection.send(run(cluster, damage))
        except Exception:
            connection.send(traceback.format_exc())
        code = 0
    finally:
        os._exit(code)


def main() -> None:
    connection = Connection(int(sys.argv[1]))
    try:
        serve(connection)
    except (EOFError, ConnectionError):
        return  # the command has ended
    except Exception:
        connection.send(traceback.format_exc())


if __name__ == "__main__":
    main()
