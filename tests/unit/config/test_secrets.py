"""A password is in no message, and `hamgr check` says where it should be."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.config.advice.warnings import warnings
from hamgr.config.problems import ConfigError
from hamgr.config.secrets import without_secrets
from hamgr.config.toml import load

EXAMPLE = (Path(__file__).parents[3] / "docs" / "example.toml").read_text()
IN_A_FILE = 'password_file = "/etc/hamgr/bmc.password"'
ALERT = '[alert.ops]\nwebhook = "https://x/"\n'


def mistakes(tmp_path: Path, text: str) -> str:
    path = tmp_path / "hamgr.toml"
    path.write_text(text)
    with pytest.raises(ConfigError) as error:
        load(path)
    return str(error.value)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (IN_A_FILE, 'password = ["hunter2"]'),
        (IN_A_FILE, 'password = { is = "hunter2" }'),
        (IN_A_FILE, 'password = "hunter2\\n"'),
        (IN_A_FILE, "password = 2026-01-01 # hunter2"),
        ('{ ip = "10.0.9.21", username = "hamgr", ' + IN_A_FILE + " }", '["password=hunter2"]'),
        ('{ ip = "10.0.9.21", username = "hamgr", ' + IN_A_FILE + " }", '"password=hunter2"'),
        ("[quorum]", ALERT + 'headers = ["Authorization: hunter2"]\n[quorum]'),
        ("[quorum]", ALERT + 'token = "hunter2"\n[quorum]'),
        ("[quorum]", '[alert.ops]\nwebhook = "ftp://me:hunter2@x/"\n[quorum]'),
        ("[quorum]", '[alert.ops]\nwebhook = "htps://x/services/hunter2"\n[quorum]'),
    ],
)
def test_a_password_that_is_written_wrongly_is_not_repeated(tmp_path: Path, old: str, new: str) -> None:
    text = EXAMPLE + "\n[quorum]\n" if "[quorum]" not in EXAMPLE else EXAMPLE
    assert old in text
    said = mistakes(tmp_path, text.replace(old, new, 1))
    assert "hunter2" not in said
    assert "allowed" in said


def test_a_password_in_the_file_is_advised_against(tmp_path: Path) -> None:
    path = tmp_path / "hamgr.toml"
    path.write_text(EXAMPLE.replace(IN_A_FILE, 'password = "hunter2"', 1))
    (warning,) = warnings(load(path))
    assert warning.key == "fence.bmc-a.options.password"
    assert warning.text.endswith("mode 0600 on each node, and set password_file")
    assert "hunter2" not in warning.text


def test_an_agent_that_repeats_one_word_of_many_tells_no_password() -> None:
    options = {"positional": "b 10.0.9.22 ham hunter2 lan", "plug": "3"}
    assert without_secrets("login hunter2 at plug 3 refused (hunter2)", options) == "login *** at plug 3 refused (***)"
