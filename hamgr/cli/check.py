"""`hamgr check`: the mistakes and risks of a configuration, also those that only this machine can see."""

from __future__ import annotations

import argparse
import json
import sys

from hamgr.cli.invocation import DONE, USAGE, config_path, load


def check(args: argparse.Namespace) -> int:
    from hamgr.config.problems import ConfigError

    hurts = []
    file = args.file or config_path(args)
    try:
        loaded = load(file, args.node)
        hurts = loaded.warnings
        if args.node:
            from hamgr.health import node_check

            if problems := node_check.mistakes(loaded.config, loaded.node):
                raise ConfigError(tuple(map(loaded.located, problems)))
            hurts += map(loaded.located_warning, node_check.warnings(loaded.config, loaded.node))
    except ConfigError as error:
        mistakes = error.problems
    else:
        mistakes = ()
    if args.json:
        shown = {
            "ok": not mistakes,
            "problems": [{"file": str(p.file), "key": p.key, "found": p.found, "allowed": p.allowed} for p in mistakes],
            "warnings": [{"file": str(w.file), "key": w.key, "text": w.text} for w in hurts],
        }
        print(json.dumps(shown))
        return USAGE if mistakes else DONE
    for line in (*mistakes, *hurts):
        print(line, file=sys.stderr)
    if not mistakes:
        print(f"{file}: good" + (f", {len(hurts)} warnings" if hurts else ""))
    return USAGE if mistakes else DONE
