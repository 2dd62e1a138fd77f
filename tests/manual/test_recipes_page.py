"""docs/recipes.md: each recipe is added to a running cluster, gets data from a client, and moves to the other node.

The machines have the packages already. Each test first does what the package's installation would have done.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

import pytest

from manual import office
from manual.machines import DISK, Host, Machines, needs
from manual.pages import Page
from manual.reader import Reader
from manual.terminal import PATIENCE

PAGE = "docs/recipes.md"
ADD, HAND_OVER = "Add the group", "Try a hand-over"
MARIADB, SHOP = "MariaDB on a shared disk", "A shop that needs its database"
HAPROXY, CRON = "haproxy on both nodes, two addresses", "A cron job on one machine"
GET = "curl -fsS -m 10"

recipe = partial(pytest.mark.manual, PAGE, ADD, HAND_OVER)


class BrokenPromise(AssertionError):
    """The Makefile does not rerun a test that fails with this name."""


def survived(found: str, stored: str) -> None:
    if found.split() != stored.split():
        raise BrokenPromise(f"stored {stored!r}, and found {found!r}")


@pytest.fixture
def site() -> Iterator[Machines]:
    """A cluster without groups. To boot one costs less than the two pushes that would clear a shared one.

    A recipe uses one partition, so all partitions are one disk.
    """
    with Machines([f"{DISK}-part{number}" for number in "1234"], shared_disk="320M") as site:
        office.start(site, office.configuration(arbiter=False, groups=""))
        yield site


def on_both(site: Machines, script: str) -> None:
    for terminal in [node.start_at_terminal(script) for node in site.nodes]:
        terminal.finish()


def add(site: Machines, page: Reader, *sections: str) -> None:
    page.step(site, ADD)
    site["a"].run("cat >>/root/new.toml", stdin="\n".join(map(page.toml, sections)))
    pushed = page.step(site, ADD)
    assert "warning: group." not in pushed, pushed
    office.settle(site)


@contextmanager
def handed_over(site: Machines, page: Reader, *groups: str) -> Iterator[None]:
    began = time.monotonic()
    page.step(site, HAND_OVER, timeout=2 * PATIENCE)
    site.wait_until_runs(**dict.fromkeys(groups, "b"))
    yield
    assert [e.text for node in "ab" for e in site.events(node) if e.time > began and e.kind == "group-failed"] == []
    page.step(site, HAND_OVER)
    office.settle(site)


def give_unit(site: Machines, name: str, service: str) -> None:
    for node in site.nodes:
        node.write(f"/etc/systemd/system/{name}.service", f"[Service]\n{service}\n")


@recipe("nginx and its address")
def test_nginx_answers_from_the_other_node(site: Machines, page: Reader) -> None:
    needs("nginx")
    on_both(site, "systemctl enable --now nginx; hostname >/var/www/html/index.html")
    page.run(site, "nginx and its address")
    add(site, page, "nginx and its address")
    assert site.client.insist(f"{GET} http://10.0.0.100/") == "a\n"
    with handed_over(site, page, "web"):
        assert site.client.insist(f"{GET} http://10.0.0.100/") == "b\n"
    site.wait_until_runs(web="a")


@pytest.mark.manual(PAGE, ADD, HAPROXY)
def test_an_address_leaves_a_dead_haproxy_and_comes_back(site: Machines, page: Reader) -> None:
    needs("haproxy", "nginx")
    site["b"].write("/srv/web.conf", "pid /run/web.pid; events {} http { server { listen 8080; return 200 page; } }")
    site["b"].run("nginx -c /srv/web.conf")
    for _ in range(3):
        page.step(site, HAPROXY)
    add(site, page, HAPROXY)
    site.wait_until_runs(front1="a", front2="b")
    site["a"].run("systemctl stop haproxy")
    site.wait_until_runs(front1="b", front2="b")
    assert site.client.insist(f"{GET} http://10.0.0.101/ http://10.0.0.102/") == "pagepage"
    page.run(site, "Bring an address back")
    site.wait_until_runs(front1="a", front2="b")
    assert site.client.insist(f"{GET} http://10.0.0.101/") == "page"


@recipe(MARIADB, SHOP)
def test_mariadb_keeps_old_and_new_rows_and_the_shop_always_finds_it(site: Machines, page: Reader) -> None:
    needs("/etc/mysql/debian-start")
    on_both(site, "install -d -o mysql -g mysql /var/lib/mysql; systemctl enable mariadb")
    site["a"].run("mariadb-install-db --user=mysql --skip-test-db; systemctl start mariadb")
    schema = "CREATE DATABASE shop; CREATE TABLE shop.sold (what TEXT) SELECT 'old' AS what;"
    site["a"].run("mariadb", stdin=f"{schema} GRANT ALL ON shop.* TO shop IDENTIFIED BY 'sells'")
    sql = "mariadb --host=10.0.0.103 --user=shop --password=sells --skip-column-names shop -e"
    opens, closes = (f"""{sql} "INSERT INTO sold VALUES ('{word}')" """ for word in ("opened", "closed"))
    give_unit(site, "shop", f"Type=oneshot\nRemainAfterExit=yes\nExecStart={opens}\nExecStop={closes}")
    page.run(site, MARIADB)
    add(site, page, SHOP)
    site.wait_until_runs(db="a", shop="b")
    with handed_over(site, page, "db", "shop"):
        survived(site.client.insist(f"{sql} 'SELECT * FROM sold'"), "old opened closed opened")


def test_the_other_mariadb_recipes_have_the_steps_that_run_here() -> None:
    assert office.merged(Reader(PAGE).toml(SHOP)).startswith(office.merged(Reader(PAGE).toml(MARIADB)))
    shared, drbd = (Page(PAGE).blocks(section)[0].text for section in ("Put its data on the disk", "MariaDB on DRBD"))
    assert shared.removeprefix("# on a\n").replace(f"{DISK}-part1", "/dev/drbd0") in drbd


@recipe("PostgreSQL")
def test_postgresql_keeps_old_and_new_rows(site: Machines, page: Reader) -> None:
    needs("/usr/lib/postgresql/15/bin/postgres")
    on_both(site, "install -d -o postgres -g postgres /var/lib/postgresql; pg_createcluster 15 main --start")
    schema = "CREATE USER shop PASSWORD 'sells'; CREATE TABLE sold AS SELECT 'old'; GRANT ALL ON sold TO shop"
    site["a"].run("runuser -u postgres -- psql -v ON_ERROR_STOP=1", stdin=schema)
    page.run(site, "PostgreSQL")
    assert "15-main" not in site["b"].run("systemctl show --property=Wants postgresql"), "it would start at boot"
    add(site, page, "PostgreSQL")
    site.wait_until_runs(postgres="a")
    sql = "PGPASSWORD=sells psql -h 10.0.0.106 -U shop postgres -Atc"
    site.client.run(f"""{sql} "INSERT INTO sold VALUES ('new')" """)
    with handed_over(site, page, "postgres"):
        survived(site.client.insist(f"{sql} 'SELECT * FROM sold'"), "old new")


@recipe("NFS")
def test_nfs_keeps_a_file(site: Machines, page: Reader) -> None:
    needs("ganesha.nfsd", "nfs-cp")
    page.run(site, "NFS")
    add(site, page, "NFS")
    site.wait_until_runs(files="a")
    file = "'nfs://10.0.0.104/export/letter?version=4&uid=1000&gid=1000'"
    site.client.insist(f"echo Dear Ann >letter; nfs-cp letter {file}")
    with handed_over(site, page, "files"):
        survived(site.client.insist(f"nfs-cat {file}"), "Dear Ann")


def night_comes(node: Host) -> None:
    """The real cron passes 02:30, by a clock of its own. On a busy machine it may start too late for that."""
    node.insist("""
        logged() { journalctl --identifier=CRON | grep -c 'CMD.*report' || :; }
        before=$(logged)
        systemd-run --wait -p RuntimeMaxSec=3 faketime -f '@2030-01-01 02:29:40 x20' cron -f || :
        [ $(logged) -gt $before ]
    """)


@recipe(CRON)
def test_the_cron_job_runs_only_where_its_group_is(site: Machines, page: Reader) -> None:
    needs("cron", "faketime")

    def working() -> list[str]:
        return [node.name for node in site.nodes if node.run("systemctl show -P MainPID report") != "0\n"]

    def works_at_night(name: str) -> bool:
        night_comes(site[name])
        return name in working()

    for node in site.nodes:
        node.write("/usr/local/bin/report", "#!/bin/sh\nexec sleep infinity\n", 0o755)
    page.run(site, CRON)
    add(site, page, CRON)
    site.wait(partial(works_at_night, "a"), PATIENCE, "the job to run on a")
    assert not works_at_night("b")
    with handed_over(site, page, "nightly"):
        assert working() == []
        site.wait(partial(works_at_night, "b"), PATIENCE, "the job to run on b")


@recipe("Many services on many nodes")
def test_spread_groups_return_when_the_administrator_asks(site: Machines, page: Reader) -> None:
    for name in ("wiki", "builds"):
        give_unit(site, name, "ExecStart=sleep infinity")
    add(site, page, "Many services on many nodes")
    with handed_over(site, page, "wiki", "builds"):
        pass
    assert page.step(site, containing="--dry-run") == Page(PAGE).blocks("Spread the groups again")[1].text
    page.step(site, answers=[("confirm", "office")])
    site.wait_until_runs(wiki="a", builds="b")


@recipe("Redis", "A queue worker")
def test_redis_and_its_worker_lose_no_job_in_a_hand_over_or_a_power_cut(site: Machines, page: Reader) -> None:
    needs("redis-server")
    redis = "REDISCLI_AUTH=long-enough redis-cli -e -h 10.0.0.107"

    def finished() -> str:
        return site.client.insist(f'[ "$({redis} llen jobs)" = 0 ]; {redis} lrange finished 0 -1')

    on_both(site, "install -d -o redis -g redis /var/lib/redis; systemctl enable --now redis-server")
    site["a"].run("redis-cli rpush jobs old")
    page.run(site, "Redis", "A queue worker", fill={"PASSWORD": "long-enough"})
    add(site, page, "Redis", "A queue worker")
    site.wait_until_runs(redis="a", worker="a")
    site.client.run(f"{redis} rpush jobs new")
    with handed_over(site, page, "redis", "worker"):
        survived(finished(), "old new")
    site.client.run(f"{redis} rpush jobs last")
    site["b"].power_off()
    site.wait_for_event("a", "fence-confirmed")
    site.wait_until_runs(redis="a", worker="a")
    survived(finished(), "old new last")
