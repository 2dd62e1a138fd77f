"""`hamgr replay --save`: a recording as one file, without the secrets that `hamgr report` would hide."""

from __future__ import annotations

import argparse
import functools
import json
import os
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from hamgr.admin.redaction import Redaction
from hamgr.admin.report.configuration import Configuration
from hamgr.admin.report.job import Job
from hamgr.cli import node_places
from hamgr.cli.invocation import DONE, WrongUsage
from hamgr.cli.report import check_new, write_new
from hamgr.machine.words import local_time
from hamgr.replay.packing import HEAD, ROWS, STEPS, Head, Packer, line
from hamgr.replay.reading import Segment
from hamgr.replay.values import encode, reworded
from hamgr.v1 import admin_pb2 as pb


def save(args: argparse.Namespace, source: Iterable[tuple[Head, Segment]]) -> int:
    path = args.save
    check_new(path)
    config = node_places.configuration(args)
    if not os.access(config, os.R_OK):
        unread = f"{config} can't be read, so the passwords in it are not hidden; name it with --config"
        print(f"hamgr replay: warning: {unread}", file=sys.stderr)
    hider = functools.cache(functools.partial(_hider, config))
    packed = [(head, _packed(head, segment, hider(head.node))) for head, segment in source]
    write_new(path, b"".join(data for _, data in packed))
    first, size = packed[0][0], path.stat().st_size
    if args.json:
        print(json.dumps({"file": str(path), "node": first.node, "from": first.at, "bytes": size}))
    else:
        print(f"wrote {path} ({-(-size // 1000)} kB) with the recording of {first.node} from {local_time(first.at)} on")
        print("It holds names, and what your services have said. `zcat` shows all of it before you pass it on.")
    return DONE


def _hider(config: Path, node: str) -> Callable[[bytes], bytes]:
    """It takes and gives a string in JSON."""
    redaction = Redaction()
    Configuration(pb.NodeReport(), redaction).add(Job(node, str(config), "", ""))

    @functools.lru_cache(10_000)
    def hidden(sentence: bytes) -> bytes:
        try:
            return encode(redaction.scrub(json.loads(sentence)))
        except ValueError:
            raise WrongUsage("the recording is malformed: a text in it is no JSON") from None

    return hidden


def _packed(head: Head, segment: Segment, hidden: Callable[[bytes], bytes]) -> bytes:
    rows, steps = ([reworded(one, hidden) for one in lines] for lines in (segment.rows, segment.steps))
    head = head._replace(hidden=head.hidden or rows != segment.rows or steps != segment.steps)
    lines = [line(HEAD, encode(head._asdict())), *(line(ROWS, one) for one in rows)]
    lines += (line(STEPS, one) for one in steps)
    packer = Packer()
    return packer.pack(b"".join(lines)) + packer.end()
