"""A node's memory as it was at one moment, to go back to when a request turned out to be a fault of this program.

Each part of the core changes its own fields as it goes. So every mutable thing that the node can reach is noted with
what it held, and gets that back in place: whoever refers to it, refers to it still. Values (frozen dataclasses, enums,
strings, numbers) never change and are not looked into.
"""

from __future__ import annotations

import dataclasses
import enum
import types
from collections import deque
from collections.abc import Collection
from typing import Any

_VALUES = (str, bytes, int, float, type(None), type, enum.Enum, types.BuiltinFunctionType)


class Memory:
    """Notes what `root` and all below it hold now; `restore` gives it back to them.

    The loop of a daemon waits meanwhile, so values are sorted out by their type alone.
    """

    def __init__(self, root: object) -> None:
        self._containers: dict[int, tuple[Any, Any]] = {}
        """By identity, each with a copy."""
        self._slots: dict[int, tuple[object, dict[str, object]]] = {}
        self._seen: dict[int, object] = {}
        """By identity. It keeps them alive, so that no other one takes the place of one that is gone."""
        open_ = [root]
        while open_:
            one = open_.pop()
            if id(one) not in self._seen and not _kind(one).value:
                self._seen[id(one)] = one
                held = self._note(one)
                if not _value_types.issuperset(map(type, held)):
                    open_ += [inner for inner in held if type(inner) not in _value_types]

    def restore(self) -> None:
        for one, held in self._containers.values():
            one.clear()
            if isinstance(held, list):
                one.extend(held)
            else:
                one.update(held)
        for one, fields in self._slots.values():
            for name in _kind(one).slots:
                if name in fields:
                    setattr(one, name, fields[name])
                elif hasattr(one, name):
                    delattr(one, name)

    def content(self, container: Any) -> Any:
        """What a dict, a list or a set held. One that only a value refers to is a part of that value."""
        return self._containers.get(id(container), (None, container))[1]

    def fields(self, one: object) -> dict[str, object]:
        """What the fields of an object held, by name."""
        slots = self._slots[id(one)][1] if id(one) in self._slots else _kind(one).fields(one)
        return {**slots, **self.content(getattr(one, "__dict__", {}))}

    def _note(self, one: Any) -> Collection[object]:
        """What it holds."""
        if isinstance(one, (tuple, frozenset)):
            return one
        if isinstance(one, dict):
            self._containers[id(one)] = one, dict(one)
            return [*one, *one.values()]
        if isinstance(one, (list, deque, set)):
            self._containers[id(one)] = one, set(one) if isinstance(one, set) else list(one)
            return one
        if isinstance(one, types.MethodType):
            return (one.__self__,)
        if isinstance(one, types.FunctionType):
            return [cell.cell_contents for cell in one.__closure__ or ()]
        fields = _kind(one).fields(one)
        assert hasattr(one, "__dict__") or fields, f"nobody can tell what {one!r} holds"
        self._slots[id(one)] = one, fields
        return [*fields.values(), getattr(one, "__dict__", None)]


class _Kind:
    """What is to be known of a type. value: what is of it never changes. slots: its fields that are in no __dict__."""

    def __init__(self, kind: type) -> None:
        slots = [vars(base).get("__slots__", ()) for base in kind.__mro__]
        names = [name for some in slots for name in ((some,) if isinstance(some, str) else some)]
        self.slots = tuple(name for name in names if name not in ("__dict__", "__weakref__"))
        self.value = issubclass(kind, _VALUES)
        if dataclasses.is_dataclass(kind):
            self.value = vars(kind)["__dataclass_params__"].frozen

    def fields(self, one: object) -> dict[str, object]:
        try:
            return {name: getattr(one, name) for name in self.slots}
        except AttributeError:
            return {name: getattr(one, name) for name in self.slots if hasattr(one, name)}


_known: dict[type, _Kind] = {}
_value_types: set[type] = set()


def _kind(one: object) -> _Kind:
    kind = type(one)
    if kind not in _known:
        _known[kind] = _Kind(kind)
        if _known[kind].value:
            _value_types.add(kind)
    return _known[kind]
