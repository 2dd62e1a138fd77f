"""`hamgr init`: an operator says that this cluster is new."""

from __future__ import annotations

import argparse
import sys

from hamgr.cli.invocation import DONE, FAILED, USAGE, config_path, load


def init(args: argparse.Namespace) -> int:
    from hamgr.config.problems import ConfigError
    from hamgr.config.toml import known_node
    from hamgr.state.store import StoreError, initialise

    try:
        loaded = load(config_path(args), args.node)
        config, node = loaded.config, loaded.node
        if (unknown := known_node(config, node)) is not None:
            raise ConfigError((unknown,))
        initialise(config.state_dir, config.spec.name, node)
    except ConfigError as error:
        print(error, file=sys.stderr)
        return USAGE
    except StoreError as error:
        print(f"hamgr init: {error}", file=sys.stderr)
        return FAILED
    print(f"node {node} of cluster {config.spec.name} is initialised in {config.state_dir}; start hamgrd")
    return DONE
