"""Events and effects as JSON. A tuple is an array, and any other object is `{"": [name of its class, fields...]}`."""

from __future__ import annotations

import enum
import json
import operator
import re
from collections.abc import Callable
from typing import Any

from hamgr.core.electorate import ARBITER
from hamgr.core.messages import ConfigVerdict
from hamgr.replay.classes import CLASSES, FIELDS, NAMES

_STRING = re.compile(rb'"[^"\\]*(?:\\.[^"\\]*)*"')
_ARBITER = json.dumps(ARBITER).encode()


class Raised(Exception):
    """Stands for an exception in a recording: its class, and its text as a sentence."""

    def __str__(self) -> str:
        return "".join(map(str, self.args))


_writers: dict[type, Callable[[Any], tuple[object, ...]]] = {
    frozenset: lambda one: ("frozenset", *sorted(one)),
    # These carry configurations, or quote them. They reach the core only while hamgrd starts, and it never reads them.
    bytes: lambda _: ("bytes",),
    ConfigVerdict: lambda one: (NAMES[ConfigVerdict], one.push, one.taken),
}


def _writer(kind: type) -> Callable[[Any], tuple[object, ...]]:
    if issubclass(kind, Exception):
        return lambda one: ("raised", *(one.args if kind is Raised else (kind.__name__, f": {one}")))
    name = NAMES[kind]
    fields = ("value",) if issubclass(kind, enum.Enum) else FIELDS[kind]
    if len(fields) < 2:
        return lambda one: (name, *[getattr(one, field) for field in fields])
    get = operator.attrgetter(*fields)
    return lambda one: (name, *get(one))


def _tagged(one: object) -> dict[str, tuple[object, ...]]:
    kind = type(one)
    if kind not in _writers:
        _writers[kind] = _writer(kind)
    return {"": _writers[kind](one)}


_encoder = json.JSONEncoder(separators=(",", ":"), default=_tagged, check_circular=False)


def encode(value: object) -> bytes:
    return _encoder.encode(value).encode()


def _tuples(items: list[Any]) -> list[Any]:
    return [tuple(_tuples(one)) if type(one) is list else one for one in items]


def _untagged(found: dict[str, Any]) -> object:
    if "" not in found:
        return found
    name, *fields = _tuples(found[""])
    if name == "frozenset":
        return frozenset(fields)
    if name == "bytes":
        return b""
    if name == "raised":
        return Raised(*fields)
    return value_of(CLASSES[name], fields)


def value_of(kind: type, fields: list[Any]) -> object:
    """A frozen dataclass, a named tuple, or the member of an enum. Raises TypeError or ValueError."""
    if issubclass(kind, enum.Enum):
        (value,) = fields  # with more, an enum would make a class
        return kind(value)
    if not (kind in FIELDS or issubclass(kind, tuple)):
        raise TypeError(f"{kind.__name__} is no value")
    return kind(*fields)


def decode(data: bytes) -> Any:
    """Arrays outside of objects stay lists."""
    return json.loads(data, object_hook=_untagged)


def reworded(data: bytes, new: Callable[[bytes], bytes]) -> bytes:
    """JSON in which `new` has replaced each sentence; both have their quotes.

    A sentence is a string with a space, or with the mark of a hidden secret. The words of services and devices stand
    only in sentences, and names never are sentences.
    """
    if not _has_words(data):
        return data
    return _STRING.sub(lambda found: new(found[0]) if _has_words(found[0]) else found[0], data)


def _has_words(data: bytes) -> bool:
    return (b" " in data or b"*" in data) and data != _ARBITER


def outline(data: bytes) -> bytes:
    """JSON without its sentences. It stays the same when secrets are hidden, or when a message gets better words."""
    return reworded(data, lambda _: b'" "')
