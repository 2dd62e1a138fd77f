"""Hides the values of a configuration that may be secret, and then finds them again in any text.

An agent's parameters and a program's arguments can have any name. So a value there is hidden unless it is known to be
harmless.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from typing import Any
from urllib.parse import quote, unquote

from hamgr.config.model import Config, GroupConfig
from hamgr.config.secrets import is_secret

HIDDEN = "***"

SHORTEST_GUESS = 6
"""Characters. A shorter value is removed from a text only if it is surely a secret: it may be a word like "start"."""

_FREE_TABLES = ("options", "parameters", "headers", "environment")
_COMMANDS = ("command", "start", "stop", "check", "reserve")
_URLS = ("webhook", "url")
_FREE_TEXTS = ("recipient", "contains")

_HARMLESS_KEY = re.compile(
    "ip|ipaddr|ipport|address|host|hostname|port|plug|plugin|method|lanplus|cipher|nic|interface|cidr_netmask|devices?"
    "|directory|fstype|drbd_resource|config|configfile|binary|datadir|pgdata|.*_(timeout|wait|delay)"
)
_NAMES_A_FILE = re.compile(".*_(file|path|script)", re.IGNORECASE)
_SECRET_HINT = re.compile("pw|auth|cred|cookie", re.IGNORECASE)
_PASSWORD_FLAGS = ("-p", "-P", "-a", "-w")
"""Of mysql, ipmitool, redis-cli and ldapsearch. Other programs have a port, a time or a name behind them."""
_PLAIN = re.compile(r"[\w./:,-]*")
_FLAG = re.compile(r"-[A-Za-z]|--[a-z][a-z-]*")
_PLACE = re.compile(r"\d+(\.\d+){3}([/:][\w./]+)?|/(bin|dev|etc|home|mnt|opt|run|sbin|srv|tmp|usr|var)(/[\w.@:-]+)*/?")
_USUAL = re.compile("start|stop|status|restart|reload|monitor|systemctl|true|false|defaults|noatime|ext[234]|xfs")
_URL = re.compile(r"(\w+://)(?:([^/?#]*)@)?([\w.-]+(?::\d+)?|\[[\w:.]+\](?::\d+)?)([/?#].*)?", re.DOTALL)
_WORD = re.compile(r"""[^\s"',;=&?]+""")

_SHAPES = (
    r"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*-----|\Z))",
    r"://([^\s/]+)@",
    r"""https?://[^\s?"']+\?([^\s"']*[^\s"':,.)])""",
    r"\b(?:Bearer|Basic) ([\w+/=.~-]{8,})",
    r"""(?i)(?:pass(?:word|wd|phrase)?|pwd|secret|token|community|api.?key) ?= ?("[^"\n]*"|'[^'\n]*'|\S+)""",
    r"""(?i)(?:(?:password|secret|token)": ?|--(?:password|secret|token) )("[^"\n]*"|\S+)""",
)
"""Secrets that no configuration names, such as those that a script prints."""

_URL_PATH = r"""https?://[^\s/?"']+/([^\s"']*[^\s"':,.)])"""


class Redaction:
    """Remembers each value that it hides."""

    def __init__(self) -> None:
        self.files: set[str] = set()
        """The files with secrets that the values have named."""
        self._secrets: set[str] = set()
        self._flagged: set[str] = set()
        self._guesses: set[str] = set()
        self._public: set[str] = {"hamgrd", "password"}
        self._spellings: set[str] | None = None

    def learn(self, config: Config) -> None:
        """For a configuration whose text is not at hand."""
        self.public((config.spec.name, *config.spec.names, *(group.name for group in config.groups)))
        for device in config.fence_devices:
            self.value("options", device.options)
        for group in config.groups:
            self.learn_group(group)
        for check in config.health_checks:
            self.value("command", list(check.command))

    def learn_group(self, group: GroupConfig) -> None:
        self.public((group.name,))
        for resource in group.resources:
            self.table({**resource.options, "name": resource.name})

    def public(self, words: Iterable[str]) -> None:
        """These words stay in a text, even if they are also arguments of a program."""
        self._public.update(words)
        self._spellings = None

    def secret(self, value: str) -> str:
        self._secrets.add(value.strip())
        return self.guess(value)

    def guess(self, value: str) -> str:
        """Hide a value that may be a secret, or may hold one, as a shell's command line does."""
        words = _WORD.findall(value)
        for before, word in zip(["", *words], words, strict=False):
            if _hints(before) and not _is_harmless(word):
                self._secrets.add(word)
            self._note_flagged(before, word)
            self._guesses.update((word, *re.split("[:@]", word), word[2:] if re.match(r"-\w", word) else ""))
        self._guesses.add(value)
        self._spellings = None
        return HIDDEN

    def _note_flagged(self, before: str, word: str) -> None:
        if before in ("-u", "--user"):  # curl takes USER:PASSWORD
            value = word.partition(":")[2]
        elif word.startswith("-p"):
            value = word[2:]
        else:
            value = word if before in _PASSWORD_FLAGS else ""
        if not _is_harmless(value) and not (value.isdigit() and len(value) < SHORTEST_GUESS):
            self._flagged.add(value)

    # -- configurations -----------------------------------------------------------------------------------------

    def table(self, table: Mapping[str, Any]) -> dict[str, Any]:
        """One of hamgr's own tables, in which each key is valid."""
        return {key: self.value(key, value) for key, value in table.items()}

    def value(self, key: str, value: Any) -> Any:
        match value:
            case dict() if key in _FREE_TABLES:
                return {name: self.parameter(name, one) for name, one in value.items()}
            case dict():
                return self.table(value)
            case [program, *rest] if key in _COMMANDS:
                return [self._plain(str(program)), *self.arguments(rest)]
            case list():
                return self.arguments(value) if key == "args" else [self.value(key, one) for one in value]
            case str():
                return self._text(key, value)
            case _:
                return value

    def _text(self, key: str, value: str) -> str:
        if key in _URLS or "://" in value:
            return self._url(value)
        if key in _FREE_TABLES:  # the options of a mount
            return ",".join(self.arguments(value.split(",")))
        if key in (*_COMMANDS, *_FREE_TEXTS, "args"):
            return self.guess(value)
        if _NAMES_A_FILE.fullmatch(key):
            return str(self.parameter(key, value))
        if is_secret(key) and not value.startswith("/") and not _is_harmless(value):
            return self.guess(value)
        self.public((value,))
        return value

    def parameter(self, name: str, value: object) -> object:
        text = str(value)
        if _NAMES_A_FILE.fullmatch(name) and text.startswith("/") and _PLAIN.fullmatch(text):
            if _hints(name.rpartition("_")[0]) and not name.endswith("_script"):
                self.files.add(text)
            return value
        if _hints(name) or (_NAMES_A_FILE.fullmatch(name) and _hints(name.rpartition("_")[0])):
            return self.secret(text)
        if isinstance(value, bool) or _is_harmless(text) or (_HARMLESS_KEY.fullmatch(name) and _PLAIN.fullmatch(text)):
            return value
        return self.guess(text)

    def arguments(self, words: Sequence[object]) -> list[str]:
        texts = [str(word) for word in words]
        return [self._argument(before, word) for before, word in zip(["", *texts], texts, strict=False)]

    def _argument(self, before: str, word: str) -> str:
        if _FLAG.fullmatch(before) and _hints(before) and not _PLACE.fullmatch(word) and not _FLAG.fullmatch(word):
            return self.secret(word)
        self._note_flagged(before, word)
        if word in self._flagged:
            return self.guess(word)
        if named := re.fullmatch(r"(--[a-z-]+|[a-z_]+)=([^=].*)", word):
            return f"{named[1]}={self.parameter(named[1].lstrip('-').replace('-', '_'), named[2])}"
        return word if _is_harmless(word) else self.guess(word)

    def _plain(self, word: str) -> str:
        return word if _PLAIN.fullmatch(word) else self.guess(word)

    def _url(self, url: str) -> str:
        found = _URL.fullmatch(url)
        if found is None:
            return self.secret(url)
        scheme, login, host, rest = found.groups("")
        self.secret(unquote(login.rpartition(":")[2]))
        for part in rest.split("/"):
            if not (part.isalpha() and part.islower() and len(part) < 2 * SHORTEST_GUESS):  # as in /health
                self.guess(part)
        return f"{scheme}{f'{HIDDEN}@' if login else ''}{host}{f'/{HIDDEN}' if rest.strip('/') else rest}"

    # -- texts --------------------------------------------------------------------------------------------------

    def scrub(self, text: str) -> str:
        """The text without the hidden values, and without what looks like a secret."""
        return _without(text, (*_SHAPES, _URL_PATH), self._all_spellings())

    def scrub_passwords(self, text: str) -> str:
        """For messages, which must stay useful: it removes only values whose name or flag marks them as secrets."""
        return _without(text, _SHAPES, {one for value in self._passwords() for one in _spellings(value)})

    def scrub_values(self, value: Any) -> Any:
        """As `scrub`, for each text in tables and lists."""
        match value:
            case dict():
                return {key: self.scrub_values(one) for key, one in value.items()}
            case list():
                return [self.scrub_values(one) for one in value]
            case _:
                return self.scrub(value) if isinstance(value, str) else value

    def _passwords(self) -> set[str]:
        return {one for one in self._secrets | (self._flagged - self._public) if len(one) > 2}

    def _all_spellings(self) -> set[str]:
        if self._spellings is None:
            guesses = {one for one in self._guesses - self._public if len(one) >= SHORTEST_GUESS}
            values = {one for one in guesses if not _is_harmless(one)} | self._passwords()
            self._spellings = {one for value in values for one in _spellings(value)}
        return self._spellings


def _without(text: str, shapes: Iterable[str], spellings: Iterable[str]) -> str:
    # All are found before any is replaced, because they may overlap.
    spans = [found.span(1) for shape in shapes for found in re.finditer(shape, text)]
    for spelling in spellings:
        if spelling in text:
            alone = "{}" if len(spelling) >= SHORTEST_GUESS else r"(?<!\w){}(?!\w)"
            spans += [found.span() for found in re.finditer(alone.format(re.escape(spelling)), text)]
    kept, done = [], 0
    for start, end in sorted(spans):
        if start >= done:
            kept.append(text[done:start])
        done = max(done, end)
    return HIDDEN.join([*kept, text[done:]])


def _hints(name: str) -> bool:
    return is_secret(name) or (_SECRET_HINT.search(name) is not None and not _NAMES_A_FILE.fullmatch(name))


def _is_harmless(word: str) -> bool:
    return not word or any(shape.fullmatch(word) for shape in (_FLAG, _PLACE, _USUAL))


def _spellings(value: str) -> tuple[str, ...]:
    """As programs print it."""
    if value.isascii() and value.isalnum():
        return (value,)
    escaped = (json.dumps(value), json.dumps(value, ensure_ascii=False), repr(value))
    return (value, shlex.quote(value), quote(value, safe="", errors="replace"), *(one[1:-1] for one in escaped))
