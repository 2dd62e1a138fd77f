"""Why a call fails before the cluster sees it: a status code, a sentence, and trailing metadata for programs.

The metadata is `hamgr-reason`, and for a refusal also `hamgr-role-needed` and `hamgr-role`. A failure with a reason
has changed nothing. docs/api.md has the table.
"""

from __future__ import annotations

import enum
from typing import Any, NoReturn

from grpc import StatusCode


class Reason(enum.Enum):
    EXPIRED = "certificate-expired", StatusCode.UNAUTHENTICATED
    REVOKED = "revoked", StatusCode.PERMISSION_DENIED
    NO_ROLE = "no-role", StatusCode.PERMISSION_DENIED
    ROLE_TOO_LOW = "role-too-low", StatusCode.PERMISSION_DENIED
    LOCAL_ONLY = "local-only", StatusCode.PERMISSION_DENIED
    UNKNOWN_METHOD = "unknown-method", StatusCode.UNIMPLEMENTED
    BAD_REQUEST = "bad-request", StatusCode.INVALID_ARGUMENT
    BUSY = "busy", StatusCode.RESOURCE_EXHAUSTED
    NOT_SERVING = "not-serving", StatusCode.UNAVAILABLE


class CallFailed(Exception):
    """The text is for people. Each fact becomes metadata: role_needed as `hamgr-role-needed`."""

    def __init__(self, reason: Reason, text: str, **facts: str) -> None:
        super().__init__(text)
        self.reason = reason
        self.facts = facts

    async def abort(self, context: Any) -> NoReturn:
        word, code = self.reason.value
        facts = {"reason": word, **self.facts}
        metadata = tuple((f"hamgr-{key.replace('_', '-')}", str(value)) for key, value in facts.items())
        await context.abort(code, str(self), metadata)
        raise AssertionError("gRPC's abort has returned")
