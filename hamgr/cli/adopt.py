"""`hamgr adopt`: this machine takes a node's place, with the state directory of another machine or from a backup."""

from __future__ import annotations

import argparse
import sys
from contextlib import closing

from hamgr.cli.invocation import DONE, FAILED, USAGE, config_path, load
from hamgr.machine import typed_name


def adopt(args: argparse.Namespace) -> int:
    from hamgr.config.problems import ConfigError
    from hamgr.config.toml import known_node
    from hamgr.machine import hardware
    from hamgr.state import binding
    from hamgr.state.store import StateStore, StoreError

    loaded = load(config_path(args), args.node)
    config, node = loaded.config, loaded.node
    if (unknown := known_node(config, node)) is not None:
        raise ConfigError((unknown,))
    warning = (
        f"This machine will be {node} of cluster {config.spec.name}, with the state in {config.state_dir}.\n"
        f"Make sure that no other machine runs as {node}. The old machine must stay off.\n"
        f"{node} forgets its votes, which may be old, and learns from the other nodes before it votes again."
    )
    if not args.yes and not typed_name.confirms("hamgr adopt", warning, "node", node):
        return USAGE if not sys.stdin.isatty() else FAILED
    try:
        with closing(StateStore(config.state_dir, config.spec.name, node)) as store:
            binding.adopt(store, hardware.look())
    except StoreError as error:
        print(f"hamgr adopt: {error}", file=sys.stderr)
        return FAILED
    print(f"this machine is node {node} of cluster {config.spec.name} now; start hamgrd")
    return DONE
