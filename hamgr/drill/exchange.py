"""Lets the drills of one node call those of another, where an answer may take long and fill many parcels.

A question is JSON: the format, a number, the name of the call, its words, and how much of the answer has come. It is
put again and again. Its answer is one byte, and behind it the next piece of the compressed result.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
import zlib
from collections.abc import Awaitable, Callable, Sequence

from hamgr.admin.parcels import Parcels
from hamgr.drill.shelf import DAMAGED, decoded, encoded

log = logging.getLogger("hamgr")

TOPIC = "drill"
WAIT, MORE, END, FAILED = b"w", b"m", b"e", b"f"

ATTEMPTS = 4
"""For each parcel."""

FIRST_PAUSE, LONGEST_PAUSE = 0.01, 0.5
"""Seconds between two questions while the other node works."""

MOST_JOBS = 8
"""Calls of one peer whose answers are kept."""

KEPT = 900.0
"""Seconds for which an answer is kept: a serial line is slow."""

MOST_BYTES = 8 << 20
"""Of an answer, unpacked."""

Call = Callable[[str, Sequence[str]], Awaitable[bytes]]
"""Takes the node that calls, and the words. It may raise Unanswered."""


class Unanswered(Exception):
    """The text says why there is no answer."""


class Exchange:
    def __init__(self, node: str, parcels: Parcels) -> None:
        self._node = node
        self._parcels = parcels
        self._calls: dict[str, Call] = {}
        self._jobs: dict[str, dict[str, asyncio.Task[tuple[bool, bytes]]]] = {}
        self._closed = False
        self.heard = parcels.heard

    def serve(self, name: str, call: Call) -> None:
        self._calls[name] = call

    def start(self) -> None:
        self._parcels.serve(TOPIC, self._asked)

    async def close(self) -> None:
        self._closed = True
        jobs = [job for jobs in self._jobs.values() for job in jobs.values()]
        for job in jobs:
            job.cancel()
        await asyncio.gather(*jobs, return_exceptions=True)

    async def call(self, node: str, name: str, words: Sequence[str] = (), *, patience: float) -> bytes:
        """On any node, also on this one. patience: seconds. Raises Unanswered."""
        try:
            async with asyncio.timeout(patience):
                if node == self._node:
                    return await self._calls[name](node, words)
                packed = await self._fetch(node, name, words)
            return zlib.decompressobj().decompress(packed, MOST_BYTES)
        except TimeoutError:
            raise Unanswered(f"{node} has not answered within {patience:g} s") from None
        except zlib.error:
            raise Unanswered(f"the answer of {node} makes no sense") from None

    async def call_all(
        self, nodes: Sequence[str], name: str, words: Sequence[str] = (), *, patience: float
    ) -> tuple[dict[str, bytes], dict[str, str]]:
        """By node: the answers, and why the others gave none."""
        answers: dict[str, bytes] = {}
        problems: dict[str, str] = {}

        async def one(node: str) -> None:
            try:
                answers[node] = await self.call(node, name, words, patience=patience)
            except Unanswered as error:
                problems[node] = str(error)

        await asyncio.gather(*map(one, nodes))
        return answers, problems

    async def _fetch(self, peer: str, name: str, words: Sequence[str]) -> bytes:
        number, packed, pause = secrets.token_hex(4), b"", FIRST_PAUSE
        while len(packed) <= MOST_BYTES:
            question = encoded({"number": number, "call": name, "words": list(words), "have": len(packed)})
            answer = await self._parcels.ask(peer, TOPIC, question, ATTEMPTS)
            if answer is None:
                silent = "does not answer: it may run an older hamgr, which has no drills"
                raise Unanswered(f"{peer} {silent if peer in self.heard() else 'is not online'}")
            sign, piece = answer[:1], answer[1:]
            if sign == WAIT:
                await asyncio.sleep(pause)
                pause = min(2 * pause, LONGEST_PAUSE)
            elif sign == MORE:
                packed += piece
            elif sign == END:
                return packed + piece
            else:
                raise Unanswered(piece.decode(errors="replace"))
        raise Unanswered(f"the answer of {peer} is too long")

    def _asked(self, peer: str, data: bytes) -> bytes:
        try:
            question = decoded(data)
            number, have, call = str(question["number"]), int(question["have"]), self._calls[question["call"]]
            words = [str(word) for word in question["words"]]
        except DAMAGED:
            return FAILED + f"{self._node} does not know this question: it runs another version of hamgr".encode()
        job = self._jobs.setdefault(peer, {}).get(number)
        if self._closed:
            return FAILED + f"hamgrd on {self._node} is ending".encode()
        if job is None and have:
            return FAILED + f"{self._node} has lost its answer".encode()
        if job is None:
            self._begin(peer, number, call, words)
        if job is None or not job.done() or job.cancelled():
            return WAIT
        good, packed = job.result()
        end = have + self._parcels.room(peer) - 1
        return (MORE if end < len(packed) else END) + packed[have:end] if good else FAILED + packed

    def _begin(self, peer: str, number: str, call: Call, words: Sequence[str]) -> None:
        """If there is no room, the peer's next question tries again."""
        jobs = self._jobs[peer]
        if len(jobs) >= MOST_JOBS:
            jobs.pop(next((old for old, job in jobs.items() if job.done()), ""), None)
        if len(jobs) < MOST_JOBS:
            jobs[number] = job = asyncio.create_task(self._work(peer, call, words))
            job.add_done_callback(lambda _: job.get_loop().call_later(KEPT, jobs.pop, number, None))

    async def _work(self, peer: str, call: Call, words: Sequence[str]) -> tuple[bool, bytes]:
        try:
            return True, await asyncio.to_thread(zlib.compress, await call(peer, words))
        except Unanswered as error:
            return False, str(error).encode(errors="replace")[: self._parcels.room(peer)]
        except Exception:
            log.exception("this is a fault of hamgr; please report it: a drill could not answer %s", peer)
            return False, f"{self._node} has met a fault of hamgr: look into its log".encode()
