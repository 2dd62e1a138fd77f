"""Which options are secrets, and texts without them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from hamgr.config.problems import describe

if TYPE_CHECKING:
    from hamgr.config.model import Config

NOT_SHOWN = "a value that is not shown"

HIDDEN_SIGN = ("a typographic space, quote or dash", "the plain character")
"""In place of `odd_sign`, which would tell one character of a password that is in use."""

SENT_AS = {"password_file": "ascii", "token_file": "latin-1", "secret_file": "utf-8"}
"""The secrets of alerts, and the encodings in which smtplib, an HTTP header and the signature take them."""

_SECRET = re.compile("pass|secret|token|key|community|_kg$|^parameters$|^positional$", re.IGNORECASE)
_NOT_ITSELF = ("_file", "_script", "_path")
"""Endings of options that say where a secret is, and are none themselves."""

_HOLDERS = frozenset({"options", "parameters", "headers", "environment"})
"""Keys of hamgr.toml with tables in which a secret may stand, also when they are written as a text or a list."""

_URL = re.compile(r"^([^:/?#]*:/*)?(?:[^/?#]*@)?([^/?#]*).*", re.DOTALL)
"""Scheme and host; user, password, path and query may be, or hold, a secret."""

_WORDS = frozenset({"parameters", "positional"})
"""Options of several words, of which an agent may repeat one."""


def is_secret(option: str) -> bool:
    return _SECRET.search(option) is not None and not option.lower().endswith(_NOT_ITSELF)


def described(table: str, key: str, value: object) -> str:
    """A value of hamgr.toml for a message, without what may be a secret. table: where the key is: "fence.b.options"."""
    if key == "webhook" and isinstance(value, str):
        return describe(_URL.sub(r"\1\2", value, count=1))
    if key in ("password_file", "token_file", "secret_file") and not str(value).startswith("/"):
        return NOT_SHOWN  # people put the password itself here
    may_be_secret = key in _HOLDERS or (is_secret(key) and table != "tls")  # [tls] names files
    return NOT_SHOWN if may_be_secret and not isinstance(value, dict) else describe(value)


def without_secrets(text: str, options: Mapping[str, str]) -> str:
    """The text with every secret's value blotted out."""
    for name, value in options.items():
        if value and is_secret(name):
            text = text.replace(value, "***")
            for word in value.split() if name in _WORDS else ():
                text = re.sub(rf"(?<!\w){re.escape(word)}(?!\w)", "***", text)
    return text


def inline(config: Config) -> Iterator[tuple[str, str, str]]:
    """The passwords in the file itself: the fence device's name, the option, and the one that names a file instead."""
    for device in config.fence_devices:
        ours = device.agent.rpartition("/")[2].startswith("fence_hamgr_")
        for option, value in device.options.items():
            if value and option in _WORDS:
                yield device.name, option, "parameters_file"
            elif value and "pass" in option and is_secret(option):
                # ClusterLabs' agents run a program that prints it.
                yield device.name, option, "password_file" if ours else f"{option}_script"
