"""An etcd with more records than gRPC takes in one message: commands see all of them, and votes are kept."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from etcds import NEEDS_ETCD, EtcdCluster, etcd

from arbiter.etcd.client import Etcd, Put
from arbiter.etcd.config import EtcdConfig
from arbiter.etcd.keeper import EtcdKeeper, book_to_bytes, vote_key
from arbiter.etcd.leadership import Leadership
from hamgr.core.cluster_state import ClusterState, Stamp
from hamgr.core.tiebreak.decide import VoteBook

pytestmark = NEEDS_ETCD

COMMAND = str(Path(sys.executable).with_name("hamgr-arbiter"))
MANY = 5200
AT_ONCE = 100
GRPC_TAKES = 1 << 22
GROUPS = 40


def name(number: int) -> str:
    return f"cluster{number:05}"


def book(number: int, groups: int = GROUPS) -> VoteBook:
    owners = tuple((f"customer{group}-web", "a") for group in range(groups))
    return VoteBook(True, number + 1, "b", ClusterState(Stamp(number + 1, 2), "b", owners=owners))


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Of an arbiter whose etcd has many clusters, each enrolled, with a vote and a node that joined."""
    directory = tmp_path_factory.mktemp("many")
    with etcd(directory / "etcd") as server:
        assert len(book_to_bytes(book(0))) * MANY > GRPC_TAKES
        asyncio.run(fill(server))
        file = directory / "arbiter.toml"
        file.write_text(
            f'listen = "127.0.0.1:1"\nstate_dir = "{directory / "state"}"\nstore = "etcd"\n'
            f'[etcd]\nendpoints = ["{server.endpoints[0]}"]\ntimeout = "5s"\n'
        )
        yield file


async def fill(server: EtcdCluster) -> None:
    client = Etcd(EtcdConfig(server.endpoints, "127.0.0.1:1", timeout=5.0))
    now = time.time()
    try:
        puts = []
        for number in range(MANY):
            cluster = name(number)
            certificate = [f"{number:032x}", cluster, "a", 1, 1, now, now + 86400, "", "", ""]
            rows = {f"clusters/{cluster}": [cluster, "00" * 32, now], f"certificates/{certificate[0]}": certificate}
            for key, row in rows.items():
                puts.append(Put(client.prefix + f"registry/{key}".encode(), json.dumps(row).encode(), ()))
            puts.append(Put(vote_key(client, cluster), book_to_bytes(book(number)), ()))
        for first in range(0, len(puts), AT_ONCE):
            assert all(await client.put_all(puts[first : first + AT_ONCE]))
    finally:
        await client.close()


def say(config: Path, *words: str) -> str:
    done = subprocess.run([COMMAND, *words, "--config", str(config)], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_list_tells_every_cluster_once(config: Path) -> None:
    found = [json.loads(line) for line in say(config, "list", "--json").splitlines()]
    assert [facts["cluster"] for facts in found] == [name(number) for number in range(MANY)]
    assert [facts["vote_epoch"] for facts in found] == [number + 1 for number in range(MANY)]
    assert all(facts["access"] == "enrolled" and facts["joined"] == ["a"] for facts in found)


def test_show_finds_the_last_of_them(config: Path) -> None:
    assert f"last vote: epoch {MANY} for b" in say(config, "show", name(MANY - 1))


async def test_many_large_books_are_written_and_looked_up_at_the_same_moment(tmp_path: Path) -> None:
    """Together they are more than etcd takes in one request, and than gRPC takes in one answer."""
    with etcd(tmp_path / "etcd") as server:
        client = Etcd(EtcdConfig(server.endpoints, "127.0.0.1:1", timeout=5.0))
        keeper = EtcdKeeper(client, Leadership(client))
        names = [name(number) for number in range(50)]
        large = {cluster: book(number, groups=5000) for number, cluster in enumerate(names)}
        assert sum(len(book_to_bytes(one)) for one in large.values()) > GRPC_TAKES
        try:
            for cluster in names:
                await keeper._leadership.of(cluster)
                await keeper.load(cluster)
            await asyncio.gather(*(keeper.save(cluster, large[cluster]) for cluster in names))
            keeper._revisions = dict.fromkeys(names, 0)  # as if another process had written all of them
            assert await asyncio.gather(*(keeper.news(cluster) for cluster in names)) == list(large.values())
            await keeper.save(names[0], replace(large[names[0]], vote_epoch=9))
        finally:
            await keeper.close()
