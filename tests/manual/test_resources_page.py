"""The reference pages name every option of a resource and every directive of ha.cf."""

from __future__ import annotations

import re

import pytest

from hamgr.config.linuxha.directives import DIRECTIVES
from hamgr.resources.kinds import RESOURCE_KINDS
from manual.pages import Page


@pytest.mark.parametrize("kind", RESOURCE_KINDS)
def test_each_option_has_a_row_under_the_heading_of_its_kind(kind: str) -> None:
    sections = Page("docs/resources.md").path.read_text().split("\n## ")
    (section,) = [one for one in sections if re.match(rf".*\b{kind}\b", one)]
    first_cells = " ".join(re.findall(r"(?m)^\| (.*?) \|", section))
    assert [one.name for one in RESOURCE_KINDS[kind].options if f"`{one.name}`" not in first_cells] == []


def test_each_directive_is_named() -> None:
    text = Page("docs/heartbeat-reference.md").path.read_text()
    assert [name for name in DIRECTIVES if f"`{name}`" not in text] == []
