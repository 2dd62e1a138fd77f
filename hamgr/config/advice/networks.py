"""The network that an address usually is in: a file has no prefixes."""

from __future__ import annotations

import ipaddress

_COMMON_PREFIX = {4: 24, 6: 64}
"""By IP version; good enough for a warning."""


def usual_network(address: str) -> str:
    """The usual network around an address; "" when it isn't an address."""
    try:
        parsed = ipaddress.ip_address(address.partition("%")[0])
    except ValueError:
        return ""
    return str(ipaddress.ip_network((parsed, _COMMON_PREFIX[parsed.version]), strict=False))
