"""The HTTP side of hamgr-web. Each route only reads, and each request passes the same check first."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
import ssl
from functools import partial
from pathlib import Path

from aiohttp import web
from aiohttp.http import HttpProcessingError
from aiohttp.typedefs import Handler

from hamgr.config.addresses import with_port
from hamgr.web import metrics
from hamgr.web.access import Access
from hamgr.web.feed import END, Feed
from hamgr.web.listening import ListenError

MOST_STREAMS = 500
IDLE_TIMEOUT = 75.0
"""Seconds that a connection may stay without a request, or without reading its stream."""

_TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
_HEADERS = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none';"
        " form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
    ),
    "Cache-Control": "no-store",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "Server": "hamgr-web",
    "X-Content-Type-Options": "nosniff",
}
_STREAM_HEADERS = {"Content-Type": "text/event-stream", "X-Accel-Buffering": "no"}  # the second one is for nginx

log = logging.getLogger(__name__)


class Routes:
    def __init__(self, feed: Feed, access: Access) -> None:
        self._feed, self._access = feed, access
        self._streams = asyncio.Semaphore(MOST_STREAMS)

    def application(self) -> web.Application:
        app = web.Application(middlewares=[self._checked])
        app.on_response_prepare.append(_add_headers)
        app.router.add_get("/metrics", self._metrics)
        app.router.add_get("/events", self._events, allow_head=False)
        for file in Path(__file__).with_name("page").iterdir():
            if file.suffix in _TYPES:
                path = "/" + file.name.removesuffix("index.html")
                app.router.add_get(path, partial(_file, file.read_bytes(), _TYPES[file.suffix]))
        return app

    @web.middleware
    async def _checked(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        await self._access.check(request)
        for observer in self._feed.observers:
            await observer.asked.wait()  # or each start of hamgr-web would report hamgrd as down
        return await handler(request)

    async def _metrics(self, request: web.Request) -> web.Response:
        text = metrics.exposition([(observer.name, observer.current) for observer in self._feed.observers])
        return web.Response(body=text.encode(errors="replace"), headers={"Content-Type": metrics.CONTENT_TYPE})

    async def _events(self, request: web.Request) -> web.StreamResponse:
        if self._streams.locked():
            raise web.HTTPServiceUnavailable(text=f"{MOST_STREAMS} pages are open already.\n")
        response = web.StreamResponse(headers=_STREAM_HEADERS)
        async with self._streams:
            with contextlib.suppress(ConnectionError, TimeoutError, web.HTTPException):
                await response.prepare(request)
                async for piece in self._feed.stream(request.query.get("cluster", "")):
                    async with asyncio.timeout(IDLE_TIMEOUT):
                        await response.write(piece)
                    if piece is END:
                        await self._access.check(request)  # a deleted user loses an open page too
        if request.transport is not None:
            request.transport.abort()
        return response


async def _file(content: bytes, kind: str, request: web.Request) -> web.Response:
    return web.Response(body=content, content_type=kind, charset="utf-8")


async def _add_headers(request: web.Request, response: web.StreamResponse) -> None:
    response.headers.update(_HEADERS)


def _is_our_fault(record: logging.LogRecord) -> bool:
    """aiohttp logs a malformed request with its bytes, and these may hold a password."""
    return not (record.exc_info and isinstance(record.exc_info[1], HttpProcessingError))


async def serve(feed: Feed, access: Access, host: str, port: int, tls: ssl.SSLContext | None) -> None:
    """Until SIGTERM or Ctrl-C. A defect in an observer ends the program, so old values never pass as new ones."""
    logging.getLogger("aiohttp.server").addFilter(_is_our_fault)
    runner = web.AppRunner(
        Routes(feed, access).application(),
        access_log=None,
        handler_cancellation=True,
        keepalive_timeout=IDLE_TIMEOUT,
        shutdown_timeout=0.1,
    )
    ending = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, ending.set)
    await runner.setup()
    try:
        await _listen(runner, host, port, tls)
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(observer.run()) for observer in feed.observers]
            await ending.wait()
            for task in tasks:
                task.cancel()
    finally:
        await runner.cleanup()


async def _listen(runner: web.AppRunner, host: str, port: int, tls: ssl.SSLContext | None) -> None:
    try:
        await web.TCPSite(runner, host, port, ssl_context=tls).start()
    except OSError as error:
        cause = os.strerror(error.errno) if error.errno and error.errno > 0 else error.strerror or error
        raise ListenError(f"can't listen on {with_port(host, port)}: {cause}; see --listen") from None
    log.info("the page is at %s://%s/", "https" if tls else "http", with_port(*runner.addresses[0][:2]))
