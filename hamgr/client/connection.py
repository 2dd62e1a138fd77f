"""One gRPC channel to one daemon, with the words for each way in which a call on it fails."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

import grpc
from grpc import StatusCode

from hamgr.client.errors import CertificateError, ClientError, NotAllowed, NotAnswering, Refused
from hamgr.client.wires import Wire
from hamgr.v1.admin_pb2_grpc import AdminStub


@dataclass(eq=False)
class Connection:
    """node: "" on this machine's socket. address: with its port, or the path of the socket."""

    wire: Wire
    channel: Any
    node: str
    address: str
    _calls: list[Any] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._stub = AdminStub(self.channel)

    def __str__(self) -> str:
        return f"node {self.node} at {self.address}" if self.node else f"hamgrd at {self.address}"

    def start(self, method: str, request: Any, timeout: float) -> Any:
        return self._noted(self.wire.start(getattr(self._stub, method), request, timeout))

    def start_stream(self, method: str, request: Any, timeout: float | None) -> Any:
        return self._noted(getattr(self._stub, method)(request, timeout=timeout))

    def _noted(self, call: Any) -> Any:
        self._calls = [*(one for one in self._calls if not one.done()), call]
        return call

    async def ask(self, method: str, request: Any, timeout: float) -> Any:
        """Raises grpc.RpcError."""
        return await self.wire.reply(self.start(method, request, timeout))

    async def collect(self, method: str, request: Any, timeout: float | None) -> list[Any]:
        """All replies of a stream that ends. Raises grpc.RpcError."""
        call, replies = self.start_stream(method, request, timeout), []
        while (reply := await self.wire.next_reply(call)) is not None:
            replies.append(reply)
        return replies

    @property
    def busy(self) -> bool:
        return not all(call.done() for call in self._calls)

    async def close(self) -> None:
        await self.wire.finish(self.channel.close())

    def explained(self, error: grpc.RpcError) -> ClientError:
        """NotAnswering if the call broke. Every other error is the daemon's own verdict."""
        details = error.details() or error.code().name
        match error.code():
            case StatusCode.PERMISSION_DENIED:
                return NotAllowed(details)
            case StatusCode.UNAUTHENTICATED:
                return CertificateError(details)
            case StatusCode.INVALID_ARGUMENT | StatusCode.FAILED_PRECONDITION | StatusCode.NOT_FOUND:
                return Refused(details)
            case StatusCode.UNIMPLEMENTED:
                return Refused(f"{self} is an older version and does not know this command")
            case StatusCode.DEADLINE_EXCEEDED:
                return NotAnswering(f"no answer in time from {self}")
            case StatusCode.UNAVAILABLE if self.node:
                return NotAnswering(f"the connection to {self} broke")
            case StatusCode.UNAVAILABLE:
                why = "it is shutting down, or it has too many clients (`ss -xp` shows who they are)"
                return NotAnswering(f"{self} closed the connection: {why}")
        return NotAnswering(f"{self}: {details}" if turned_away(error) else f"the call to {self} broke: {details}")


def turned_away(error: Any) -> bool:
    """hamgrd names a reason only for a call that has changed nothing (docs/api.md)."""
    return any(key == "hamgr-reason" for key, _ in error.trailing_metadata() or ())
