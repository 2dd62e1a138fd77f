"""Has `hamgr.drill.survey` read this node's files, for this node and for the nodes that compare theirs with them."""

from __future__ import annotations

import asyncio
import hashlib
import hmac
import json
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field

from hamgr.config.model import Config, DrillGroupConfig
from hamgr.core.placing.placement import candidates_of
from hamgr.drill.exchange import MOST_BYTES, Exchange, Unanswered
from hamgr.drill.listing import Listing
from hamgr.drill.shelf import DAMAGED
from hamgr.fencing.process import AgentNotRun, run_process
from hamgr.links.seal import Key

READING = 60.0
"""Seconds for all files."""

STARTING = 60.0
"""Seconds for the start of the process, which gives way to everything else."""

FETCHING = 600.0
"""Seconds for the listings of another node, which may come over a serial line."""


@dataclass(frozen=True, slots=True)
class Findings:
    """Of one group on this node, as in `hamgr.drill.survey.Survey.group`. hangs: what could not be read in time.
    untouched: the reading hung in an earlier group."""

    files: Listing = field(default_factory=dict)
    too_much: str = ""
    ages: Mapping[str, float | None] = field(default_factory=dict)
    drbd: Mapping[str, Sequence[str]] = field(default_factory=dict)
    hangs: str = ""
    untouched: bool = False

    @property
    def listed(self) -> bool:
        return not (self.too_much or self.hangs or self.untouched)


class Surveyor:
    """keys: all that this node has now."""

    def __init__(self, config: Config, node: str, keys: Callable[[], Collection[Key]], exchange: Exchange) -> None:
        self._config = config
        self._node = node
        self._keys = keys
        self._exchange = exchange
        self._turn = asyncio.Lock()
        self._hung: asyncio.Future[object] | None = None
        every = {group.name: candidates_of(config.spec, group) for group in config.spec.groups if group.enabled}
        self.nodes = {group: nodes for group, nodes in every.items() if node in nodes and len(nodes) > 1}
        """Of each group that this node shares with others. They all compare their files with those of the first."""
        exchange.serve("files", self._told)

    async def survey(self, key: Key, groups: Collection[str]) -> dict[str, Findings]:
        """Raises Unanswered."""
        async with self._turn:
            if self._hung is not None and not self._hung.done():
                return _hung(groups, "a file")
            command = ["nice", "-n", "19", sys.executable, "-m", "hamgr.drill.survey"]
            job = await asyncio.to_thread(self._job, key, groups)
            try:
                ended = await run_process(command, job, STARTING + READING, MOST_BYTES)
            except AgentNotRun as error:
                raise Unanswered(f"{self._node} could not read its files: {error}") from None
            self._hung = ended.left
        if ended.left is not None:
            return _hung(groups, "a file")
        try:
            found = json.loads(ended.stdout)
            done = {name: Findings(**one) for name, one in found["groups"].items()}
            if found["hangs"] or done.keys() == set(groups):
                return done | _hung([name for name in groups if name not in done], found["hangs"])
        except DAMAGED:
            pass
        last = (ended.stderr.strip().splitlines() or ["it did not end in time"])[-1]
        raise Unanswered(f"{self._node} could not read its files: {last}")

    async def listings_of(self, first: str, key: Key, own: Mapping[str, Findings]) -> dict[str, Listing]:
        """Of the groups whose first node that is, as far as it could list them. Raises Unanswered."""
        ours = {name: one.files for name, one in own.items() if self.nodes[name][0] == first and one.listed}
        summary = _summary(await asyncio.to_thread(_packed, ours))
        answer = await self._exchange.call(first, "files", (str(key.print()), summary), patience=FETCHING)
        try:
            return {name: dict(listing) for name, listing in json.loads(answer).items()} if answer else ours
        except DAMAGED:
            raise Unanswered(f"the answer of {first} makes no sense") from None

    async def _told(self, peer: str, words: Sequence[str]) -> bytes:
        """Nothing if the peer has the same, as it does as a rule."""
        wanted, summary = words
        key = next((key for key in self._keys() if str(key.print()) == wanted), None)
        if key is None:
            raise Unanswered(f"{self._node} lacks the key that {peer} uses")
        groups = [name for name, nodes in self.nodes.items() if nodes[0] == self._node and peer in nodes]
        found = await self.survey(key, groups)
        packed = await asyncio.to_thread(_packed, {name: one.files for name, one in found.items() if one.listed})
        return b"" if _summary(packed) == summary else packed

    def _job(self, key: Key, groups: Collection[str]) -> str:
        config = self._config
        resources = {
            group.name: [(one.name, one.kind, one.options) for one in group.resources] for group in config.groups
        }
        wanted = {name: asdict(config.drill.groups.get(name, DrillGroupConfig())) for name in groups}
        derived = hmac.digest(key.secret, b"hamgr drill files", "sha256")
        return json.dumps({"key": derived.hex(), "patience": READING, "resources": resources, "groups": wanted})


def _hung(groups: Collection[str], what: str) -> dict[str, Findings]:
    """One mount is one fault, however many groups wait behind it."""
    return {name: Findings(untouched=True) if at else Findings(hangs=what) for at, name in enumerate(groups)}


def _packed(listings: Mapping[str, Listing]) -> bytes:
    return json.dumps(listings, sort_keys=True).encode()


def _summary(packed: bytes) -> str:
    return hashlib.sha256(packed).hexdigest()[:32]
