"""The port's process, from its start to its end."""

from __future__ import annotations

import asyncio
import json
import os
import pickle
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import grpc

from hamgr.admin.port.feed import Feed
from hamgr.admin.port.front import Front
from hamgr.admin.port.listener import Listener
from hamgr.admin.port.settings import LOG, WARNING, Settings
from hamgr.admin.port.upstream import Upstream

GRACE = 0.7
"""Seconds for the last events and answers."""

FLUSH = 0.05
"""Seconds for gRPC to send the status of the calls that have just ended."""


def say(kind: str, text: str) -> None:
    with suppress(BrokenPipeError):  # hamgrd has died, and the end of the input follows
        print(json.dumps([kind, text]), flush=True)


async def serve(settings: Settings) -> None:
    upstream = Upstream(settings.socket)
    feed = Feed(upstream)
    front = Front(settings, upstream, feed, partial(say, LOG))
    listener = Listener(settings, front, partial(say, LOG), partial(say, WARNING))

    async def listen() -> None:
        await feed.ready.wait()
        await listener.run()

    tasks = [asyncio.create_task(work) for work in (_end_of_input(), feed.run(), upstream.probe(), listen())]
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    with suppress(grpc.RpcError, TimeoutError):  # hamgrd has died, or a call takes too long
        for task in done:
            task.result()
        front.closing = True
        async with asyncio.timeout(GRACE):
            await feed.finish()
            await front.idle()
        await asyncio.sleep(FLUSH)
    os._exit(0)  # gRPC would wait for idle clients, and a hamgrd that restarts waits for us


async def _end_of_input() -> None:
    reader = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    await reader.read()


def main() -> None:
    with suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("1000")  # without memory, the kernel ends this process first
    asyncio.run(serve(pickle.load(sys.stdin.buffer)))


if __name__ == "__main__":
    main()
