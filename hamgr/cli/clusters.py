"""`hamgr clusters`: one line for each cluster that `hamgr login` has stored. All are asked at the same time."""

from __future__ import annotations

import argparse
import asyncio
import json
import sys
from dataclasses import asdict, dataclass

from hamgr.cli.invocation import DONE, FAILED
from hamgr.cli.status import NO_ANSWER
from hamgr.client import AsyncClient, ClientError, first_line, is_well, known_clusters
from hamgr.machine.words import PRESENT


@dataclass(frozen=True, slots=True)
class _Row:
    name: str
    text: str
    answers: bool = False
    well: bool = False
    coordinator: str = ""
    nodes_present: int = 0
    nodes: int = 0


def clusters(args: argparse.Namespace) -> int:
    rows = asyncio.run(_ask_all())
    if args.json:
        print(json.dumps({"clusters": list(map(asdict, rows))}))
    else:
        width = max((len(row.name) for row in rows), default=0)
        for row in rows:
            nodes = f"{row.nodes_present}/{row.nodes} nodes" if row.answers else "NO ANSWER"
            print(f"{row.name:{width}}  {nodes:11}  {' '.join(row.text.splitlines())}")
    if not rows:
        print("hamgr clusters: no cluster is known here. To add one, run: hamgr login", file=sys.stderr)
    if not rows or not all(row.answers for row in rows):
        return NO_ANSWER
    return DONE if all(row.well for row in rows) else FAILED


async def _ask_all() -> list[_Row]:
    return await asyncio.gather(*map(_ask, known_clusters()))


async def _ask(name: str) -> _Row:
    try:
        async with AsyncClient(name) as client:
            status = await client.status()
    except ClientError as error:
        return _Row(name, str(error))
    text = first_line(status).removeprefix(f"{status.cluster}: ")
    present = sum(node.state in PRESENT for node in status.nodes)
    return _Row(name, text, True, is_well(status), status.coordinator, present, len(status.nodes))
