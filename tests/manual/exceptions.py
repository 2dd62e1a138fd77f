"""The blocks that no test can run here."""

from __future__ import annotations

from manual.pages import RUN, Block

CANNOT_RUN: list[tuple[str, str, str]] = [
    # The page, a piece of the block's text, the reason.
    ("docs/recipes.md", "drbdadm primary", "needs the kernel module of DRBD"),
    ("docs/recipes.md", "virtual_server 10.0.0.120", "needs a kernel with IPVS: tests/vm/test_lvs.py runs it"),
    ("docs/recipes.md", "arp_ignore", "needs a kernel with IPVS: tests/vm/test_lvs.py runs it"),
    ("docs/drbd.md", "drbdadm primary --force", "needs the kernel module of DRBD"),
]


def must_run(block: Block) -> bool:
    return block.language in RUN and not any(page == block.page and text in block.text for page, text, _ in CANNOT_RUN)
