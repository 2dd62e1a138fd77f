"""The process that gathers and encrypts a report for hamgrd, or decrypts one. It reads JSON, and prints Base64.

So hamgrd neither waits for files, nor keeps the libraries in its memory.
"""

from __future__ import annotations

import base64
import json
import sys
import zlib
from dataclasses import dataclass

from hamgr.admin.report.job import MOST_BYTES, Job
from hamgr.links.envelope import Envelope
from hamgr.links.seal import Key


@dataclass
class _Ring:
    keys: dict[int, Key]
    active: int


def main() -> None:
    order = json.load(sys.stdin)
    keys = {int(number): Key(bytes.fromhex(secret)) for number, secret in order["keys"].items()}
    envelope = Envelope(_Ring(keys, order["active"]))
    if "job" in order:
        from hamgr.admin.report.gathering import gather

        result = envelope.close(zlib.compress(gather(Job(**order["job"])).SerializeToString(), 9))
    else:
        result = zlib.decompressobj().decompress(envelope.open(base64.b64decode(order["closed"])), MOST_BYTES)
    sys.stdout.buffer.write(base64.b64encode(result))


if __name__ == "__main__":
    main()
