"""Keys out of Heartbeat's authkeys: a hamgr key is derived from each secret, the same on every node.

Heartbeat's secrets are words that people chose, and its md5 and crc protect little. hamgr seals with HMAC-SHA-256,
whatever the method, and the key is scrypt (RFC 7914) of the secret: whoever records frames and guesses secrets pays for
each guess.
"""

from __future__ import annotations

import hashlib

from hamgr.config.linuxha.authkeys import Entry
from hamgr.links.seal import KEY_BYTES, Key

_LABEL = "hamgr authkeys "
"""Begins the salt. Fixed: all nodes must come to the same key without a word to each other."""

_N, _R, _P = 1 << 14, 8, 1
"""scrypt's cost: 16 MB and some 50 ms a key."""


def derived(entry: Entry) -> Key:
    salt = (_LABEL + entry.method).encode()
    secret = entry.secret.encode("utf-8", errors="surrogateescape")
    return Key(hashlib.scrypt(secret, salt=salt, n=_N, r=_R, p=_P, dklen=KEY_BYTES))
