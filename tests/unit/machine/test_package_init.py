"""hamgr loads pyroute2's message classes alone, and a program around it still gets all of pyroute2."""

from __future__ import annotations

import subprocess
import sys

PROGRAM = """
import sys
import hamgr.machine.netlink
print("pyroute2.ndb" in sys.modules)
from pyroute2 import IPRoute
print("pyroute2.ndb" in sys.modules, IPRoute.__name__)
"""


def test_the_rest_of_pyroute2_loads_only_when_it_is_asked_for() -> None:
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["False", "True", "IPRoute"]
