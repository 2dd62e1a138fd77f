"""The fixtures of the manual's tests. For other machines that a module shares, copy `office`."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack

import pytest

from hamgr.lab.plan import Fencing
from manual.machines import Machines, needs
from manual.office import start
from manual.reader import Reader

TIMEOUT = 600


@pytest.fixture
def page(request: pytest.FixtureRequest) -> Reader:
    """The sections that the test claims with `@pytest.mark.manual(PAGE, HEADING, ...)`."""
    (claim,) = request.node.iter_markers("manual")
    return Reader(*claim.args)


@pytest.fixture
def machines() -> Iterator[Callable[..., Machines]]:
    """`machines(nodes=3, shared_disk="64M")`: fresh `Machines` for this test."""
    with ExitStack() as sites:
        yield lambda **options: sites.enter_context(Machines(**options))


@pytest.fixture
def machine(machines: Callable[..., Machines]) -> Machines:
    """Only the fresh machine a, without a BMC. `manual.office.install(machine)` gives it the cluster's files."""
    return machines(powered=("a",), fencing=Fencing.NONE)


@pytest.fixture(scope="module")
def office() -> Iterator[Machines]:
    """The manual's cluster: a, b and the arbiter, with the group web on a. The tests of a module share it."""
    needs("nginx")
    with Machines() as site:
        start(site)
        site.wait_until_runs(web="a")
        yield site


def pytest_itemcollected(item: pytest.Item) -> None:
    if item.get_closest_marker("timeout") is None:
        item.add_marker(pytest.mark.timeout(TIMEOUT))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Function) -> None:
    """A test that is tried again gets new machines: its first try left the shared ones half changed."""
    if getattr(item, "execution_count", 1) > 1:
        for *_overridden, fixture in item._fixtureinfo.name2fixturedefs.values():
            if fixture.scope == "module":
                fixture.finish(item._request)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None]:
    yield
    if item.get_closest_marker("manual"):
        assert "page" in item.funcargs, "a test that claims blocks runs them with the fixture `page`"
        assert item.funcargs["page"].left_out() == [], "the test left out blocks that it claims"
