"""Binds a state directory to the machine that writes it, so that no copy speaks beside the original."""

from __future__ import annotations

import json
import logging

from hamgr.machine.hardware import Hardware, Likeness
from hamgr.state.store import StateStore, StoreError

log = logging.getLogger("hamgr")

MACHINE = "machine"
"""The key in the store. Without it, the directory belongs to nobody yet."""


def bind(store: StateStore, here: Hardware) -> int:
    """The store belongs to this machine. Returns what the node calls its machine towards other nodes, always the same
    for one machine; 0 if nothing tells it from others.

    Raises StoreError when the store belongs to another machine.
    """
    kept = store.recall(MACHINE)
    if not kept:
        return _belong(store, here)
    found = json.loads(kept)
    bound, fingerprint = Hardware(found["board"], frozenset(found["cards"])), int(found["fingerprint"])
    likeness, differences = bound.compare(here), bound.differences(here)
    if likeness is Likeness.ANOTHER:
        raise StoreError(
            f"state_dir {store.path}: {store.node} runs on another machine ({differences}), and a copy must not"
            " run beside it. Switch this machine off. If the other one is off for good, run `hamgr adopt` here"
            " instead"
        )
    if likeness is Likeness.DOUBTFUL:
        log.warning(
            "state_dir %s: this may be a copy of %s (%s): if no part of this machine was replaced, switch it off",
            store.path,
            store.node,
            differences,
        )
    # Parts come and go one by one; the number stays, or the others would take a repaired machine for another one.
    return _belong(store, Hardware(here.board or bound.board, here.cards or bound.cards), fingerprint)


def adopt(store: StateStore, here: Hardware) -> None:
    """This machine takes the node's place, with a state directory of another machine or from a backup."""
    store.forget()
    store.note(MACHINE, "")
    _belong(store, here)


def _belong(store: StateStore, machine: Hardware, fingerprint: int = 0) -> int:
    """fingerprint: what the others know it by; 0: a new one."""
    if not machine:
        return 0
    fingerprint = fingerprint or machine.fingerprint
    # As text: not everybody who reads JSON has numbers of 64 bits.
    facts = {"fingerprint": str(fingerprint), "board": machine.board, "cards": sorted(machine.cards)}
    text = json.dumps(facts)
    if text != store.recall(MACHINE):
        store.note(MACHINE, text)
    return fingerprint
