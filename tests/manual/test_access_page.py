"""The pages about the admin port, and about its API."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from manual.machines import Machines
from manual.office import settle, start
from manual.reader import Reader
from manual.voters import WITHOUT_ARBITER, edit

ACCESS = "docs/access.md"


@pytest.fixture(scope="module")
def opened() -> Iterator[tuple[Machines, Reader]]:
    """The cluster after the first two sections."""
    steps = Reader(ACCESS)
    with Machines() as site:
        start(site, WITHOUT_ARBITER)
        edit(site, steps.toml("Open the port"))
        site["a"].insist("hamgr status --check")
        assert "admin port" not in steps.run(site, "Open the port")
        settle(site)
        for node in site.nodes:
            node.insist("ss -ltn | grep :5414")
        steps.run(site, "Give a person access", retry=["hamgr login", "hamgr --cluster"])
        yield site, steps


@pytest.fixture
def page(page: Reader, request: pytest.FixtureRequest, opened: tuple[Machines, Reader]) -> Reader:
    return opened[1] if request.node.get_closest_marker("manual").args == (ACCESS,) else page


@pytest.mark.manual("docs/api.md")
def test_plain_grpc_reaches_the_port(opened: tuple[Machines, Reader], page: Reader) -> None:
    output = page.run(opened[0])
    assert 'endpoints: "10.0.0.2:5414"' in output
    assert "'hamgr-role-needed': 'admin'" in output


@pytest.mark.manual(ACCESS)
def test_a_person_gets_access_and_loses_it(opened: tuple[Machines, Reader], page: Reader) -> None:
    site = opened[0]
    assert '"10.0.0.100"' in site.client.insist("hamgr --cluster office status --json")
    site["a"].insist("hamgr status --check")
    edit(site, page.toml("Take rights away"))
    assert "can't listen" not in page.run(site, "Take rights away")
    site.client.insist("hamgr --cluster office status 2>&1 | grep 'alice is revoked'")
