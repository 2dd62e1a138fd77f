"""What several lab tests say of a cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from hamgr.lab.lab import Lab
from hamgr.lab.watch import Prober

FAST = {"keepalive": "100ms", "warntime": "300ms", "deadtime": "600ms", "lease": "1500ms", "initdead": "2s"}
ORDINARY = {"keepalive": "200ms", "warntime": "1s", "deadtime": "2s", "lease": "6s", "initdead": "6s"}
"""Times as users choose them."""


class BrokenPromise(AssertionError):
    """Two owners at once, or something lost that was acknowledged: a busy machine is no excuse for it."""


@contextmanager
def promised() -> Iterator[None]:
    """What is asserted within, or by the function that this decorates, must hold the first time."""
    try:
        yield
    except AssertionError as error:
        raise BrokenPromise(*error.args) from error


@promised()
def one_owner_at_a_time(prober: Prober) -> None:
    assert prober.owners_overlapping() == []


@contextmanager
def watched(lab: Lab, url: str = "") -> Iterator[Prober]:
    """The VIP under watch, and the page there; two owners at any moment are a failure."""
    with lab.watch_vip(url=url) as prober:
        yield prober
    one_owner_at_a_time(prober)


def nobody_noticed(lab: Lab, prober: Prober) -> None:
    """web ran on node a all the time, though daemons were started anew."""
    log = lab.node("a").log()
    assert "web runs on a" in log
    assert "stopping web" not in log
    # On real machines each daemon has a processor of its own. Here three of them share two.
    assert prober.outages(0.6) == []


def kinds(lab: Lab, reporter: str) -> list[str]:
    return [event.kind for event in lab.events(reporter)]


def runs(lab: Lab, **owners: str) -> Callable[[], bool]:
    """Whether these groups are started on these nodes, as `hamgr status` says on one that has a hamgrd."""

    def all_run() -> bool:
        names = lab.options.node_names
        asked = next(name for name in names if lab.node(name).is_on() and lab.layout.daemon_pid(name).exists())
        found = {one["name"]: (one["owner"], one["state"]) for one in lab.status(asked)["groups"]}
        return all(found[group] == (owner, "started") for group, owner in owners.items())

    return all_run


def insist(lab: Lab, node: str, *words: str) -> None:
    """Say a command of `hamgr` until it is done."""
    command = ["hamgr", "--config", str(lab.layout.config), *words]
    asked = partial(lab.node(node).exec, command, check=False, timeout=130)
    lab.wait(lambda: asked().returncode == 0, 20, f"`{words}` to be done")


def kinds_when_up(lab: Lab, node: str) -> list[str]:
    """A daemon answers while it still loads, and a busy machine may make it pause for that."""
    lab.wait(lambda: "of cluster lab is up" in lab.node(node).log(), 20, f"{node} to finish its start")
    return kinds(lab, node)
