"""The address that hamgr-web listens on, as people type it and as browsers send it."""

from __future__ import annotations

import ipaddress
import re

PORT = 5416

_ADDRESS = re.compile(r"(?:\[([0-9a-f:.]+)\]|((?:[\w-]{1,63}\.)*[\w-]{1,63}))(?::(\d{1,5}))?", re.ASCII)


class ListenError(Exception):
    """The port can't be opened."""


def split_address(text: str) -> tuple[str, int] | None:
    """The host and the port of HOST, HOST:PORT or [IPV6]:PORT. None for anything else."""
    found = _ADDRESS.fullmatch(text.lower())
    if found is None or text.isdigit() or (port := int(found[3] or PORT)) > 65535:
        return None
    return found[1] or found[2], port


def is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
