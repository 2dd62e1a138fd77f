"""The records in etcd for commands: they look, and at most let a new record vote."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from arbiter.etcd.client import Etcd
from arbiter.etcd.config import EtcdConfig
from arbiter.etcd.keeper import MOST_AT_ONCE, book_from_bytes, book_to_bytes, names_in, vote_key
from arbiter.votes.store import StoreError
from hamgr.core.tiebreak.decide import VoteBook


class EtcdBooks:
    """As `arbiter.votes.store.SqliteStore` for those who don't serve. A process that serves sees what is saved at
    once."""

    def __init__(self, config: EtcdConfig) -> None:
        self._loop = asyncio.Runner()
        self._etcd = self._loop.run(self._open(config))
        self._revisions: dict[str, int] = {}

    @staticmethod
    async def _open(config: EtcdConfig) -> Etcd:
        return Etcd(config)  # its channels belong to the loop that runs

    def load(self, cluster: str) -> VoteBook:
        return self.load_all([cluster])[cluster]

    def load_all(self, clusters: Sequence[str]) -> dict[str, VoteBook]:
        books = {}
        for first in range(0, len(clusters), MOST_AT_ONCE):
            names = clusters[first : first + MOST_AT_ONCE]
            values = self._loop.run(self._etcd.get(*(vote_key(self._etcd, name) for name in names)))
            for name, found in zip(names, values, strict=True):
                self._revisions[name] = int(found.mod_revision) if found is not None else 0
                books[name] = book_from_bytes(found.value) if found is not None else VoteBook()
        return books

    def save(self, cluster: str, book: VoteBook) -> None:
        key = vote_key(self._etcd, cluster)
        if not self._loop.run(self._etcd.put(key, book_to_bytes(book), [(key, self._revisions[cluster])])):
            raise StoreError(f"the record of cluster {cluster} was changed meanwhile: run the command again")

    def clusters(self) -> list[str]:
        return self._loop.run(names_in(self._etcd))

    def close(self) -> None:
        self._loop.run(self._etcd.close())
        self._loop.close()
