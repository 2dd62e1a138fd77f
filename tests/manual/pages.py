"""Finds the blocks, headings, table cells and links of the manual's pages."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT = Path(__file__).parents[2]
PAGES = ["README.md", *sorted(f"docs/{path.name}" for path in (ROOT / "docs").glob("*.md"))]
RUN = ("sh", "python", "ini", "conf")
"""A test must claim each block in these languages."""
LANGUAGES = (*RUN, "toml", "text")


@dataclass(frozen=True)
class Block:
    """headings: of all sections that it is in, without backticks. language: "" also for an indented block."""

    page: str
    line: int
    headings: tuple[str, ...]
    language: str
    text: str

    @property
    def path(self) -> str:
        """The file that it shows: `# /its/path` is its first line, or follows `#!`. "" for other blocks."""
        found = re.match(r"(?:#!.*\n)?# (/[^\s,:]+)", self.text)
        return found[1] if found and self.language != "text" else ""

    def __str__(self) -> str:
        return f"{self.page}:{self.line} ({''.join(self.headings[-1:])})"


class Page:
    """name: its path from the repository's root."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.path = ROOT / name
        self._tokens = MarkdownIt("commonmark").enable("table").parse(self.path.read_text())
        self.headings = [_shown(inline) for inline in self._inside("heading_open")]

    def blocks(self, *sections: str) -> list[Block]:
        """The blocks under these headings, with their subsections. Without headings: all."""
        wanted = {section.replace("`", "") for section in sections}
        assert wanted <= set(self.headings), f"{self.name} has no heading {wanted - set(self.headings)}"
        return [block for block in self._blocks() if not wanted or wanted & set(block.headings)]

    def cells(self) -> list[str]:
        """As a reader sees them."""
        return [_shown(inline) for inline in self._inside("td_open", "th_open")]

    def links(self) -> list[str]:
        parts = [part for token in self._tokens for part in token.children or ()]
        return [str(part.attrs[key]) for part in parts for key in ("href", "src") if key in part.attrs]

    def anchors(self) -> set[str]:
        """As GitHub derives them from the headings."""
        slugs = Counter(re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in self.headings)
        return {f"{slug}-{number}" if number else slug for slug, count in slugs.items() for number in range(count)}

    def _inside(self, *kinds: str) -> list[Token]:
        return [inline for opening, inline in pairwise(self._tokens) if opening.type in kinds]

    def _blocks(self) -> Iterator[Block]:
        within: dict[str, str] = {}
        headings = iter(self.headings)
        for token in self._tokens:
            if token.type == "heading_open":
                within = {tag: text for tag, text in within.items() if tag < token.tag} | {token.tag: next(headings)}
            elif token.type in ("fence", "code_block") and token.map:
                yield Block(self.name, token.map[0] + 1, tuple(within.values()), token.info.strip(), token.content)


def _shown(inline: Token) -> str:
    return "".join(part.content for part in inline.children or ())
