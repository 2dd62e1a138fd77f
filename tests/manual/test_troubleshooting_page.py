"""The pages that people search at night name what hamgr really prints."""

from __future__ import annotations

import ast
import logging
import re

import pytest

from hamgr.admin.events import log_level
from hamgr.config.tables.alerts import ALARMING
from hamgr.core.effects import Kind
from manual.machines import Machines
from manual.pages import ROOT
from manual.reader import Reader

PLACEHOLDER = r"\b(NODE|GROUP|LINK|DEVICE|STATE|NUMBER|ADDRESS)\b"


def sentences_of_hamgr() -> str:
    """One a line, with {} for what is filled in. Docstrings don't count."""
    found = []
    for file in (ROOT / "hamgr").rglob("*.py"):
        nodes = list(ast.walk(ast.parse(file.read_text())))
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.JoinedStr):
                found.append("".join(part.value if isinstance(part, ast.Constant) else "{}" for part in node.values))
            elif isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
                found.append(node.value)
    return "\n".join(found)


def test_hamgr_has_each_message_of_the_troubleshooting_page() -> None:
    quoted = re.findall(r"(?m)^\| `([^`]+)` \|", (ROOT / "docs/troubleshooting.md").read_text())
    said = sentences_of_hamgr()
    assert len(quoted) > 30
    assert [message for message in quoted if re.sub(PLACEHOLDER, "{}", message) not in said] == []


def test_the_page_of_events_has_each_kind_with_its_level_and_its_alert() -> None:
    rows = re.findall(r"(?m)^\| `([\w-]+)` \| (\w+) \| (\w+) \|", (ROOT / "docs/events.md").read_text())
    assert sorted(rows) == sorted(
        (kind.value, logging.getLevelName(log_level(kind)).lower(), "yes" if kind in ALARMING else "no")
        for kind in Kind
    )


@pytest.mark.manual("docs/troubleshooting.md")
def test_the_commands_tell_what_happened(office: Machines, page: Reader) -> None:
    assert "hamgrd: a of cluster office is up" in page.run(office)


@pytest.mark.manual("docs/audit.md")
def test_another_node_knows_who_began_the_maintenance(office: Machines, page: Reader) -> None:
    assert re.search(r"root@a +local +a +done +maintenance on", page.run(office))


@pytest.mark.manual("docs/report.md")
def test_a_report_has_the_journal_of_each_node(office: Machines, page: Reader) -> None:
    assert {"a/journal.log", "b/journal.log", "b/status.txt"} <= set(page.run(office).split())
