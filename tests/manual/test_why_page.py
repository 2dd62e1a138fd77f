"""docs/why.md."""

from __future__ import annotations

import re

import pytest

from manual.machines import Machines
from manual.reader import Reader


@pytest.mark.manual("docs/why.md")
def test_why_names_the_order_that_moved_the_group(office: Machines, page: Reader) -> None:
    assert re.search(r"web moved from a to b at \S+ because root@b ordered `standby a`", page.run(office))
