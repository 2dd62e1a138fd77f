"""The TLS context of a client that trusts the certificates in an administrator's file."""

from __future__ import annotations

import os
import ssl
from pathlib import Path

from hamgr.machine.text import TextError, read_pem


def trusting(ca_file: str | None) -> ssl.SSLContext:
    """Without a file, it trusts the system's certificates. Raises OSError."""
    if not ca_file:
        return ssl.create_default_context()
    # A file in memory, because `cadata` does not take the blocks TRUSTED CERTIFICATE of some systems' bundles.
    with open(os.memfd_create("ca"), "wb", buffering=0) as clean:
        clean.write(read_pem(Path(ca_file)))
        try:
            return ssl.create_default_context(cafile=f"/proc/self/fd/{clean.fileno()}")
        except ssl.SSLError:
            raise TextError(Path(ca_file), "no certificate", "a PEM file (-----BEGIN CERTIFICATE-----)") from None
