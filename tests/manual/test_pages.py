"""The audit of every page. It needs no machine: `pytest tests/manual/test_pages.py -k fencing.md`."""

from __future__ import annotations

import importlib
import tomllib
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest

import arbiter.config
from hamgr.config.problems import ConfigError
from hamgr.config.toml import load
from hamgr.resources.kinds import RESOURCE_KINDS
from manual.exceptions import CANNOT_RUN, must_run
from manual.office import WEB, configuration, merged
from manual.pages import LANGUAGES, PAGES, ROOT, RUN, Block, Page

LONGEST_CELL = 120
ARBITER_KEYS = {"listen", "tls_listen", "join_listen", "state_dir", "limits", "enroll", "etcd"}

every_page = pytest.mark.parametrize("name", PAGES)


@cache
def claims() -> list[tuple[str, ...]]:
    """The arguments of the `manual` marks on all test functions of this folder, whichever of them are selected."""
    modules = [importlib.import_module(f"manual.{file.stem}") for file in Path(__file__).parent.glob("test_*.py")]
    modules += map(importlib.import_module, ("package.test_installations", "package.test_client_distribution"))
    tests = [test for module in modules for name, test in vars(module).items() if name.startswith("test_")]
    marks = [mark for test in tests for mark in getattr(test, "pytestmark", ())]
    cases = [case for mark in marks if mark.name == "parametrize" for case in mark.args[1]]
    marks += [mark for case in cases for mark in getattr(case, "marks", ())]
    return [mark.args for mark in marks if mark.name == "manual"]


def mistakes(block: Block, file: Path) -> str:
    """A block is the arbiter's file, a whole hamgr.toml, or a part that fits some form of the office cluster."""
    tables = tomllib.loads(block.text)
    of_arbiter = block.path.endswith("arbiter.toml") or ARBITER_KEYS & set(tables)
    if of_arbiter or ({"cluster", "link", "node"} <= set(tables) and "name" in tables["cluster"]):
        texts = iter([block.text])
    else:
        forms = [(nodes, has) for nodes in ("ab", "abc", "abcd", "abcde") for has in (True, False)]
        texts = (merged(configuration(*form, groups, "2s"), block.text) for groups in (WEB, "") for form in forms)
    errors = []
    for text in texts:
        file.write_text(text)
        try:
            arbiter.config.load(file) if of_arbiter else load(file, RESOURCE_KINDS)
            return ""
        except ConfigError as error:
            errors.append(error)
    return f"{block}: {min(errors, key=lambda error: len(error.problems))}"


def none_of(found: list[str]) -> None:
    if found:
        pytest.fail("\n".join(found), pytrace=False)


@every_page
def test_each_toml_block_loads(name: str, tmp_path: Path) -> None:
    blocks = [block for block in Page(name).blocks() if block.language == "toml"]
    none_of([found for block in blocks if (found := mistakes(block, tmp_path / "hamgr.toml"))])


@every_page
def test_each_block_is_fenced_and_has_a_known_language(name: str) -> None:
    none_of([str(block) for block in Page(name).blocks() if block.language not in LANGUAGES])


@every_page
def test_a_test_claims_each_block(name: str) -> None:
    page = Page(name)
    claimed = {block for where, *sections in claims() if where == name for block in page.blocks(*sections)}
    none_of([str(block) for block in page.blocks() if must_run(block) and block not in claimed])


@every_page
def test_table_cells_are_short(name: str) -> None:
    none_of([cell for cell in Page(name).cells() if len(cell) > LONGEST_CELL])


@every_page
def test_links_lead_somewhere(name: str) -> None:
    page = Page(name)

    def is_dead(link: str) -> bool:
        path, _, anchor = unquote(link).partition("#")
        target = page.path.parent / path if path else page.path
        return not target.exists() or (bool(anchor) and anchor not in Page(str(target)).anchors())

    none_of([link for link in page.links() if not urlsplit(link).scheme and is_dead(link)])


def test_each_exception_names_one_block() -> None:
    for name, text, _ in CANNOT_RUN:
        found = [str(block) for block in Page(name).blocks() if text in block.text and block.language in RUN]
        assert len(found) == 1, f"{name}: {text!r}"


def test_the_table_of_contents_lists_every_page() -> None:
    contents = (ROOT / "docs/README.md").read_text()
    names = [Path(page).name for page in PAGES if not page.endswith("README.md")]
    assert [name for name in names if f"]({name})" not in contents] == []
