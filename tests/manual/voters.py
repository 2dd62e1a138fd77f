"""Steps that the pages about arbiters, keys and links share."""

from __future__ import annotations

import re
from typing import Any

from manual.machines import Machines
from manual.office import FILE, configuration, merged, settle
from manual.terminal import PATIENCE

TOKEN = {"TOKEN": re.compile(r"hamgr-join-[^\s`]+")}
ADDRESS_ONLY = '[[group.web.resource]]\nkind = "vip"\naddress = "10.0.0.100/24"\n'
WITHOUT_ARBITER = configuration(arbiter=False, groups=ADDRESS_ONLY)


def edit(site: Machines, *blocks: str) -> None:
    """Type these blocks into a's file."""
    site["a"].write(FILE, merged(site["a"].read(FILE), *blocks))


def wait_for_arbiter(site: Machines, nodes: str = "ab", **facts: Any) -> None:
    """Until the status of these nodes has these facts about the arbiter."""

    def holds() -> bool:
        return all(facts.items() <= site.status(node)["arbiter"].items() for node in nodes)

    site.wait(holds, PATIENCE, f"the arbiter of {nodes} to have {facts}")


def wait_for_its_vote(site: Machines) -> None:
    """Until both nodes count the vote of the arbiter that answers them."""
    wait_for_arbiter(site, connected=True, voter=True, votes=1)
    wait_for_arbiter(site, accepted=site.status("a")["arbiter"]["store"])
    settle(site)
