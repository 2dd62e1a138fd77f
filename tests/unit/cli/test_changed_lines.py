"""A diff of the configuration shows no secret, however it is written."""

from __future__ import annotations

import pytest

from hamgr.cli.changed_lines import changed_lines


@pytest.mark.parametrize(
    "line",
    [
        'options = { password = "#\\"4711", ip = "10.0.9.23" }',
        "# Bob's\npasswd = '4711'",
        'parameters = """\nuser\n4711"""',
        "password = 4711",
        '# password = "4711"',
        '[alert.x.headers]\nAuthorization = "4711"',
    ],
)
def test_a_secret_is_starred_and_the_rest_is_shown(line: str) -> None:
    shown = changed_lines("", f'{line}\npassword_file = "/etc/x"\n[node.c]\nlan = "10.0.0.3"', "file")
    assert ("4711" in shown, "***" in shown, '+lan = "10.0.0.3"' in shown) == (False, True, True)
