"""The message of a failed resource reaches the core without the passwords of its command line."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from hamgr.config.toml import load
from hamgr.daemon.groups import Groups
from hamgr.resources.kinds import RESOURCE_KINDS

CONFIG = """
cluster = {{ name = "t", key_file = "{here}/key", state_dir = "{here}" }}
link.lan.kind = "udp"
node.a.address.lan = "127.0.0.1"
node.b.address.lan = "127.0.0.2"
[[group.postgres.resource]]
kind = "command"
start = ["true"]
stop = ["true"]
check = {check}
"""


@pytest.mark.parametrize(
    ("arguments", "shown"),
    [
        ("--password=S3cret", "--password=***"),
        ("-pS3cret ping", "-p*** ping"),
        ("-a S3cret -u me:0therS3cret", "-a *** -u me:***"),
        ("http://me:S3cret@localhost/health?sig=abc", "http://***@localhost/health?***"),
        ("-U postgres -u root -p 5432 -w 100 -a postgres", "-U postgres -u root -p 5432 -w 100 -a postgres"),
    ],
)
async def test_passwords_are_hidden_and_other_arguments_stay(tmp_path: Path, arguments: str, shown: str) -> None:
    file = tmp_path / "hamgr.toml"
    file.write_text(CONFIG.format(here=tmp_path, check=json.dumps(["false", *arguments.split()])))
    details = asyncio.Queue()
    host = MagicMock(group_reported=lambda group, state, detail: details.put_nowait(detail))
    host.node.name = "a"
    groups = Groups(load(file, RESOURCE_KINDS), host, MagicMock())
    try:
        groups["postgres"].probe()
        assert f"false {shown} ended" in await asyncio.wait_for(details.get(), 30)
    finally:
        await groups.close()
