"""Rules of the structure that no import linter sees."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import hamgr.core

CORE = Path(hamgr.core.__file__).parent


def foreign_writes(source: str) -> list[str]:
    """Assignments to a field, or into one, that no class of this module has."""
    nodes = list(ast.walk(ast.parse(source)))
    stores = [one for one in nodes if isinstance(getattr(one, "ctx", None), ast.Store | ast.Del)]
    targets = [one.value if isinstance(one, ast.Subscript) else one for one in stores]
    fields = [one for one in targets if isinstance(one, ast.Attribute)]
    own = {one.attr for one in fields if ast.unparse(one.value) == "self"}
    own |= {ast.unparse(one.target) for one in nodes if isinstance(one, ast.AnnAssign)}
    return [f"{one.lineno}: {ast.unparse(one)}" for one in fields if one.attr not in own]


def test_a_write_into_another_part_is_noticed() -> None:
    source = "self.due = 1\nself._election.epoch += 1\nreign.waits[name] = ()"
    assert foreign_writes(source) == ["2: self._election.epoch", "3: reign.waits"]


def test_no_part_of_the_core_writes_into_another() -> None:
    found = [f"{path.name}:{write}" for path in CORE.rglob("*.py") for write in foreign_writes(path.read_text())]
    assert found == []


def test_the_core_imports_nothing_that_touches_the_world() -> None:
    sources = "".join(path.read_text() for path in CORE.rglob("*.py"))
    imported = set(re.findall(r"(?m)^ *(?:import|from(?= \S+ import)) (\w+)", sources))
    pure = (
        "__future__ collections dataclasses enum fractions functools hamgr heapq itertools math random re types typing"
    )
    assert imported <= set(pure.split())


def test_the_map_and_the_tour_name_files_that_exist() -> None:
    root = CORE.parents[1]
    text = (root / "docs" / "architecture.md").read_text() + (root / "CONTRIBUTING.md").read_text()
    named = re.findall(r"`(\w+/[\w/]+\.py)`", text)
    assert named
    assert [name for name in named if not any((base / name).exists() for base in (root, CORE.parent, CORE))] == []
