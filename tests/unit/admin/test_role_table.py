"""The table of roles is complete, and it is the one in the manual."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hamgr.admin.calls import SERVICE
from hamgr.admin.failures import CallFailed, Reason
from hamgr.admin.roles import METHODS, Caller, check
from hamgr.config.model import Role

PAGE = (Path(__file__).parents[3] / "docs" / "api.md").read_text()


def test_each_method_has_the_role_that_the_manual_promises() -> None:
    rows = re.findall(r"(?m)^\| (\w+) \| (read|change) \| (.*) \|$", PAGE)
    promised = {name: (role, kind == "change") for role, kind, names in rows for name in re.findall(r"\w+", names)}
    assert {name: (rule.role or "local", rule.changes) for name, rule in METHODS.items()} == promised
    assert set(METHODS) == set(SERVICE.methods_by_name)


def test_a_method_without_a_row_is_refused() -> None:
    with pytest.raises(CallFailed):
        check(Caller("root", Role.ADMIN), "Dance")


def test_the_manual_has_each_reason() -> None:
    for word, code in (reason.value for reason in Reason):
        assert f"| `{code.name}` | `{word}` |" in PAGE
