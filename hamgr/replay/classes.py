"""The classes that a recording may name: those of the core, which imports nothing that touches the world.

A name from a file is only ever looked up here. It leads to no import.
"""

from __future__ import annotations

import dataclasses
import hashlib
import sys
from pathlib import Path

from hamgr.core import node, undo

_PACKAGE = "hamgr.core."


def _found() -> dict[str, type]:
    """`undo` is no part of a node, and it writes into any object."""
    modules = [one for name, one in list(sys.modules.items()) if name.startswith(_PACKAGE) and one is not undo]
    return {
        f"{module.__name__.removeprefix(_PACKAGE)}.{one.__name__}": one
        for module in modules
        for one in list(vars(module).values())
        if isinstance(one, type) and one.__module__ == module.__name__
    }


def _fingerprint() -> str:
    root, digest = Path(node.__file__).parent, hashlib.sha256()
    for path in sorted(root.rglob("*.py")):
        digest.update(path.read_bytes())
    return digest.hexdigest()[:12]


def _is_frozen(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) and bool(vars(kind)["__dataclass_params__"].frozen)


CLASSES = _found()
NAMES = {kind: name for name, kind in CLASSES.items()}

CORE = _fingerprint()
"""Of the core's source. It is read at the import, since an upgrade replaces the files under a running daemon."""


FIELDS = {kind: tuple(field.name for field in dataclasses.fields(kind)) for kind in NAMES if _is_frozen(kind)}
"""The frozen dataclasses, each with its fields."""
