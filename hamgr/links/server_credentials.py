"""Mutual TLS for a gRPC server whose certificate may change while it runs."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import grpc

if TYPE_CHECKING:
    from hamgr.links.tls import Shown


def renewing(newest: Callable[[], Shown]) -> grpc.ServerCredentials:
    """For one port. gRPC calls `newest` at each handshake."""
    in_use = newest()

    def configuration() -> grpc.ServerCertificateConfiguration:
        return grpc.ssl_server_certificate_configuration([(in_use.key, in_use.chain)], in_use.authorities)

    def if_changed() -> grpc.ServerCertificateConfiguration | None:
        # With each new configuration gRPC frees the old one, even if another handshake still uses it. That can crash
        # the process (https://github.com/grpc/grpc/issues/36693).
        nonlocal in_use
        before, in_use = in_use, newest()
        return None if in_use == before else configuration()

    return grpc.dynamic_ssl_server_credentials(configuration(), if_changed, True)  # type: ignore[arg-type]
