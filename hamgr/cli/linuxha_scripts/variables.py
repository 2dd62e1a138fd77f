"""`ha_config`: the shell variables that say where things are installed."""

from __future__ import annotations

import argparse
import shlex

from hamgr import __version__
from hamgr.cli.invocation import DONE
from hamgr.cli.linuxha_scripts.script import Script


def ha_config() -> int:
    text = 'Print hamgr\'s version and default paths as shell variables. In a script, write: eval "$(ha_config)"'
    return Script("ha_config", text).run(_print)


def _print(args: argparse.Namespace) -> int:
    from hamgr.config.model import DEFAULT_HA_DIR, DEFAULT_STATE_DIR

    variables = {
        "HA_DIR": DEFAULT_HA_DIR,
        "HA_VARLIBDIR": DEFAULT_STATE_DIR.parent,
        "HA_RC_DIR": DEFAULT_HA_DIR / "rc.d",
        "HB_RC_DIR": DEFAULT_HA_DIR / "rc.d",
        "VERSION": __version__,
    }
    for name, value in variables.items():
        print(f"{name}={shlex.quote(str(value))}")
    return DONE
