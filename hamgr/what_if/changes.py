"""A cure as a change of the file's tables, so that the simulator can try it."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

Key = tuple[str | int, ...]
Changes = dict[Key, object]
Tables = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Cure:
    """weakness, advice: one sentence each. changes: the new value of each key; None removes it. Hardware that is not
    there yet gets made-up names and addresses."""

    weakness: str
    advice: str
    changes: Mapping[Key, object] = field(compare=False)


def changed(tables: Tables, cures: Iterable[Cure]) -> Tables:
    found = copy.deepcopy(tables)
    for cure in cures:
        for (*path, last), value in cure.changes.items():
            table: Any = found
            for step in path:
                table = table[step] if isinstance(step, int) else table.setdefault(step, {})
            if value is None:
                table.pop(last, None)
            else:
                table[last] = copy.deepcopy(value)
    return found
