"""The connection between two setups: one request and one answer, each a line of JSON, over TLS 1.3.

The token has the fingerprint of the server's certificate, and a secret. A client sends the secret only to that
certificate, and the server answers only to that secret. Both live in memory, and end with the server.
"""

from __future__ import annotations

import asyncio
import hashlib
import hmac
import json
import os
import socket
import ssl
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from cryptography.hazmat.primitives import hashes

from hamgr.cli.setup import networks
from hamgr.cli.setup.bundle import LARGEST
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.config.addresses import split_port
from hamgr.links import token as tokens
from hamgr.links.issuing import new_authority, private_pem, public_pem
from hamgr.links.stream import target
from hamgr.links.token import Token
from hamgr.machine.text import plain

PREFIX = "hamgr-setup-"
PATIENCE = 15.0
"""Seconds for a whole connection."""
MOST_CONNECTIONS = 32
LONGEST_REQUEST = 16384
LONGEST_ANSWER = 2 * LARGEST

Message = dict[str, Any]
Handler = Callable[[Message], Message]


def token_text(token: Token) -> str:
    return PREFIX + str(token).removeprefix(tokens.PREFIX)


def read_token(text: str) -> Token:
    """Raises WrongUsage."""
    text = "".join(plain(text).split())
    if text.startswith(tokens.PREFIX):
        raise WrongUsage("this token comes from an arbiter. Use it with `hamgr setup --arbiter` or `hamgr join`")
    with suppress(tokens.TokenError, ValueError):
        token = tokens.parse_token(tokens.PREFIX + text.removeprefix(PREFIX))
        if all(split_port(place)[1] for place in token.joining):
            return token
    raise WrongUsage(f"found no token, allowed the whole word {PREFIX}... that `hamgr setup` printed")


@contextmanager
def serving(cluster: str, addresses: Sequence[str], port: int, handler: Handler) -> Iterator[Token]:
    """Calls the handler in another thread. The handler refuses by raising Failed. Raises Failed."""
    server = _Server(handler)
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        try:
            listener = runner.run(asyncio.start_server(server.accept, addresses, port, limit=LONGEST_REQUEST))
        except OSError as error:
            why = os.strerror(error.errno) if error.errno else error
            raise Failed(f"can't listen on TCP port {port}: {why}. Choose another port with --port") from None
        loop = runner.get_loop()
        thread = threading.Thread(target=loop.run_forever, daemon=True)
        thread.start()
        try:
            places = tuple(target(*one.getsockname()[:2]) for one in listener.sockets)
            yield Token(cluster, places, server.fingerprint, server.secret)
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()
            listener.close()


class _Server:
    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self._open: dict[asyncio.Task[None], str] = {}
        certificate, key = new_authority("hamgr setup")
        self.fingerprint = certificate.fingerprint(hashes.SHA256())
        self.secret = tokens.new_secret()
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.minimum_version = ssl.TLSVersion.TLSv1_3
        with open(os.memfd_create("hamgr"), "wb", buffering=0) as file:  # ssl reads keys only from files
            file.write(public_pem(certificate) + private_pem(key))
            self._context.load_cert_chain(f"/proc/self/fd/{file.fileno()}")

    def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if len(self._open) >= MOST_CONNECTIONS:
            # The machine with the most connections loses one, so it keeps no node out.
            ((busiest, _),) = Counter(self._open.values()).most_common(1)
            oldest = next(task for task, source in self._open.items() if source == busiest)
            del self._open[oldest]
            oldest.cancel()
        task = asyncio.create_task(self._serve(reader, writer))
        self._open[task] = str((writer.get_extra_info("peername") or "?")[0])
        task.add_done_callback(lambda ended: self._open.pop(ended, ""))
        task.add_done_callback(lambda _: writer.transport.abort())

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, ValueError, RecursionError):
            async with asyncio.timeout(PATIENCE):
                await writer.start_tls(self._context)
                writer.write(json.dumps(self._answer(json.loads(await reader.readline()))).encode() + b"\n")
                await reader.read(1)  # the client closes when it has the whole answer

    def _answer(self, request: object) -> Message:
        secret = self.secret.hex().encode()
        if not isinstance(request, dict) or not hmac.compare_digest(str(request.pop("secret", "")).encode(), secret):
            return {"refused": "the token is wrong. Copy the whole line again"}
        try:
            return self._handler(request)
        except Failed as refusal:
            return {"refused": str(refusal)}


class Client:
    def __init__(self, token: Token) -> None:
        self._token = token
        self._places = sorted(token.joining, key=lambda place: not networks.interface_near(split_port(place)[0]))
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._context.minimum_version = ssl.TLSVersion.TLSv1_3
        # The fingerprint is checked instead. That also works when the clock of a fresh machine is wrong.
        self._context.check_hostname = False
        self._context.verify_mode = ssl.CERT_NONE

    def ask(self, do: str, **values: object) -> Message:
        """Raises Failed."""
        failures = []
        for place in list(self._places):
            try:
                answer = self._exchange(place, {"do": do, **values})
            except (OSError, ValueError) as error:
                failures.append(f"{place}: {getattr(error, 'strerror', '') or error}")
                continue
            self._places.sort(key=place.__ne__)
            if "refused" in answer:
                raise Failed(answer["refused"])
            return answer
        raise Failed(
            f"can't reach the setup that printed this token ({'; '.join(failures)}). If it still waits, open that TCP"
            " port in the firewall. If it has ended, run it again and use its new token"
        )

    def _exchange(self, place: str, request: Message) -> Message:
        host, port = split_port(place)
        with (
            socket.create_connection((host, port or 0), PATIENCE) as plain,
            self._context.wrap_socket(plain) as connection,
            connection.makefile("rb") as stream,
        ):
            if hashlib.sha256(connection.getpeercert(binary_form=True) or b"").digest() != self._token.authority:
                raise ValueError("the certificate there does not match the token")
            connection.sendall(json.dumps({**request, "secret": self._token.secret.hex()}).encode() + b"\n")
            if not (line := stream.readline(LONGEST_ANSWER)).endswith(b"\n"):
                raise ValueError("the connection ended early")
        return dict(json.loads(line))
