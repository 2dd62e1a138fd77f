"""Imports modules of a package without the package's `__init__`, where that would import all its other modules."""

from __future__ import annotations

import importlib.util
import sys
from typing import Any


def defer_init(package: str) -> None:
    """The package's `__init__` runs only when somebody asks for a name that it defines, so other users lose nothing."""
    spec = importlib.util.find_spec(package) if package not in sys.modules else None
    if spec is None or spec.loader is None or spec.submodule_search_locations is None:
        return
    module, loader = importlib.util.module_from_spec(spec), spec.loader

    def missing(name: str) -> Any:
        # `from package import module` asks for the attribute first, and imports the module when there is none.
        if importlib.util.find_spec(f"{package}.{name}") is not None:
            raise AttributeError(name)
        del vars(module)["__getattr__"]
        loader.exec_module(module)
        return getattr(module, name)

    vars(module)["__getattr__"] = missing
    sys.modules.setdefault(package, module)
