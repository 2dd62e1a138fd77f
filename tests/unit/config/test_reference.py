"""docs/configuration.md has a row for each key that the code reads, with the default that the code uses."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hamgr.config import toml, toml_text
from hamgr.config.model import Config
from hamgr.config.table import MOST_MISTAKES, Table
from hamgr.config.tables.links import LINK_KINDS
from hamgr.machine import text

PAGE = (Path(__file__).parents[3] / "docs" / "configuration.md").read_text()
ROWS = {
    (table, key): default
    for table, section in re.findall(r"(?ms)^## `\[+([\w.]+)\]+`$(.*?)(?=^## )", PAGE)
    for key, default in re.findall(r"(?m)^\| `(\w+)` \| (.*?) \|", section)
}
EVERY_TABLE = """
cluster = { name = "office", key_file = "/k" }
timing = {}
admin.listen = "0.0.0.0"
tls = { ca = "/c", certificate = "/c", key = "/k" }
node.A = { address = { UDP = "10.0.0.1", GRPC = "10.0.0.1" }, watchdog = "/w", watchdog_timeout = 9 }
node.B = { address = { UDP = "10.0.0.2", GRPC = "10.0.0.2" } }
link.MULTICAST = { kind = "multicast", interface = "eth0", group = "239.0.0.1" }
link.BROADCAST = { kind = "broadcast", interface = "eth0", port = 1 }
link.UDP.kind = "udp"
link.GRPC.kind = "grpc"
link.SERIAL = { kind = "serial", device = "/s" }
link.DISK = { kind = "disk", device = "/d" }
fence.X = { node = "A", agent = "x", unfence = true }
group.X.resource = [{ kind = "vip" }]
alert.X.smtp = { host = "h", from = "a@b", to = "a@b" }
alert.Y.webhook = "http://h"
alert.Z.program = "/p"
health.X.command = ["/p"]
ping.X.targets = ["10.0.0.9"]
route.X = { to = "default", via = "10.0.0.9" }
site.X.nodes = ["A", "B"]
switch.X.networks = ["UDP"]
power.X = {}
events = {}
drill.group.X = {}
"""
"""Names are in capitals, to tell them from keys."""

FORMS = (
    'arbiter.address = "10.0.9.10"\nquorum = {}',
    'arbiter.disk = "/d"\nquorum.last_man_standing = true',
)


def built(tables: dict[str, Any]) -> Config:
    return toml.build(Path("f"), tables, None, "")


def keys_read(tables: dict[str, Any]) -> Iterator[tuple[tuple[str, str], dict[str, Any]]]:
    """Each row that the code asks for, with the first table in which it asks."""
    found: dict[tuple[str, str], dict[str, Any]] = {}
    take = Table.take

    def watched(table: Table, key: str, *more: Any) -> Any:
        if key.islower():
            found.setdefault((re.sub("[A-Z]+", "NAME", table.path).removesuffix("[1]"), key), table.values)
        return take(table, key, *more)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Table, "take", watched)
        assert {link.kind for link in built(tables).links} == set(LINK_KINDS)
    yield from found.items()


def test_the_rows_are_the_keys_that_the_code_reads() -> None:
    read = {row for form in FORMS for row, _ in keys_read(tomllib.loads(EVERY_TABLE + form))}
    assert {key for table, key in read if not table} == {table.partition(".")[0] for table, _ in ROWS}
    assert {(table, key) for table, key in read if table} == set(ROWS)


@pytest.mark.parametrize("row", [row for row in ROWS if ROWS[row].startswith("`")], ids=".".join)
def test_a_default_of_the_page_changes_nothing(row: tuple[str, str]) -> None:
    tables = tomllib.loads(EVERY_TABLE + FORMS[row[1] == "last_man_standing_window"])
    without = built(tables)
    values = dict(keys_read(tables))[row]
    assert row[1] not in values
    values.update(tomllib.loads(f"{row[1]} = {ROWS[row].strip('`')}"))
    assert built(tables) == without


def test_the_limits_are_those_of_the_code() -> None:
    for limit in (
        f"TOML or PEM file | {toml_text.MOST_BYTES >> 20} MiB",
        f"PEM file | {text.MOST_PEM_BYTES >> 20} MiB",
        f"Heartbeat's files | {text.MOST_BYTES >> 20} MiB",
        f"fewer than {toml_text.MOST_ITEMS:,};",
        f"| {toml_text.DEEPEST} levels",
        f"| {toml_text.LONGEST_WORD} characters",
        f"| {toml_text.MOST_LINES:,} |",
        f"| {toml_text.MOST_MARKS:,} |",
        f"the first {MOST_MISTAKES} ",
        f"device | {text.SPECIAL_FILE_SECONDS:g} s",
        f"terminal | {text.PIPELINE_SECONDS:g} s",
    ):
        assert limit in PAGE
