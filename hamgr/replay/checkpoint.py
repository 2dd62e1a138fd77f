"""A node between two steps, as a table with a row for each object; and a node made from such a table.

A row is `[kind, content...]`. `[7]` refers to row 7, so what is shared stays shared. Row 0 is the node. A table can
hold plain values, the classes of `classes.py`, and methods of those: nothing else can be made from it.
"""

from __future__ import annotations

import enum
import functools
import itertools
import types
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from hamgr.core.node import Node
from hamgr.core.undo import Memory
from hamgr.replay.classes import CLASSES, FIELDS, NAMES
from hamgr.replay.values import value_of

MOST_ITEMS = 1_000_000
"""In a container and those within it. A few rows that refer to each other twice would take years to compare."""

_PLAIN = frozenset({str, int, float, bool, type(None)})
_FIXED: dict[str, type] = {"tuple": tuple, "frozenset": frozenset}
_CHANGING: dict[str, type] = {"list": list, "set": set, "dict": dict, "Counter": Counter}
_CONTAINERS = _FIXED | _CHANGING


class Checkpoint:
    """Making one only copies what can change. The node may go on while `rows` does the larger part of the work."""

    def __init__(self, node: Node) -> None:
        self._memory = Memory(node)
        self._objects: list[object] = [node]
        self._numbers = {id(node): 0}

    def rows(self) -> Iterator[list[object]]:
        """Raises KeyError for an object that a recording can't hold, such as a lambda."""
        for one in self._objects:  # the list grows meanwhile
            yield self._row(one)

    def _row(self, one: Any) -> list[object]:
        kind = type(one)
        if kind is bytes:
            return ["bytes"]
        if kind is types.MethodType:
            return ["method", one.__name__, self._cell(one.__self__)]
        if _CONTAINERS.get(kind.__name__) is kind:
            content = self._memory.content(one)
            items = itertools.chain.from_iterable(content.items()) if isinstance(one, dict) else content
            return [kind.__name__, *map(self._cell, items)]
        name = NAMES[kind]
        if isinstance(one, enum.Enum):
            return [name, one.value]
        if isinstance(one, tuple):
            return [name, *map(self._cell, one)]
        if kind in FIELDS:
            return [name, *[self._cell(getattr(one, field)) for field in FIELDS[kind]]]
        return [name, {field: self._cell(held) for field, held in self._memory.fields(one).items()}]

    def _cell(self, one: object) -> object:
        if type(one) in _PLAIN:
            return one
        if id(one) not in self._numbers:
            self._numbers[id(one)] = len(self._objects)
            self._objects.append(one)
        return [self._numbers[id(one)]]


def restore(rows: Sequence[Any]) -> Node:
    """For a table that is none, or that another core has written, this may raise any exception."""
    _check_sizes(rows)
    table = _Table(rows)
    for number, row in enumerate(rows):
        table.fill(table.made(number), row[1:])
    node = table.made(0)
    if type(node) is not Node:
        raise TypeError("the first row is no node")
    return node


def _check_sizes(rows: Sequence[Any]) -> None:
    @functools.cache
    def size(number: int) -> int:
        name, *cells = rows[number]
        if name not in _CONTAINERS and not issubclass(CLASSES.get(name, object), tuple):
            return 1
        return 1 + sum(size(cell[0]) if type(cell) is list else 1 for cell in cells)

    if any(size(number) > MOST_ITEMS for number in range(len(rows))):
        raise ValueError(f"a container has more than {MOST_ITEMS} items")


class _Table:
    """What can change is made empty, and filled later: the parts of a node refer to each other in circles."""

    def __init__(self, rows: Sequence[Any]) -> None:
        self._rows = rows
        self._made: dict[int, object] = {}

    def made(self, number: int) -> object:
        if number not in self._made:
            self._made[number] = self._make(*self._rows[number])
        return self._made[number]

    def fill(self, one: object, cells: list[Any]) -> None:
        if isinstance(one, list):
            one.extend(map(self._value, cells))
        elif isinstance(one, set):
            one.update(map(self._value, cells))
        elif isinstance(one, dict):
            for key, held in zip(cells[::2], cells[1::2], strict=True):
                one[self._value(key)] = self._value(held)
        elif type(one) in NAMES and _is_part(type(one)):
            for field, cell in cells[0].items():
                setattr(one, _ordinary(field), self._value(cell))

    def _make(self, name: str, *cells: Any) -> object:
        if name == "bytes":
            return b""
        if name == "method":
            return _method(cells[0], self._value(cells[1]))
        if name in _FIXED:
            return _FIXED[name](map(self._value, cells))
        if name in _CHANGING:
            return _CHANGING[name]()
        kind = CLASSES[name]
        return object.__new__(kind) if _is_part(kind) else value_of(kind, [self._value(cell) for cell in cells])

    def _value(self, cell: Any) -> object:
        return cell if type(cell) in _PLAIN else self.made(cell[0])


def _is_part(kind: type) -> bool:
    return not (kind in FIELDS or issubclass(kind, enum.Enum | tuple))


def _method(name: str, owner: object) -> types.MethodType:
    """Only one that the core's own class defines."""
    function = vars(type(owner))[_ordinary(name)]
    if type(owner) not in NAMES or not _is_part(type(owner)) or type(function) is not types.FunctionType:
        raise TypeError(f"{name} is no method of the core")
    return types.MethodType(function, owner)


def _ordinary(name: str) -> str:
    if name.startswith("__"):
        raise ValueError(f"{name} belongs to Python")
    return name
