"""hamgrd: first it sees to it that no busy machine holds its start up, and only then loads what it consists of."""

from __future__ import annotations

import sys

from hamgr.machine.start_priority import hurry


def main(argv: list[str] | None = None) -> int:
    hurry()
    from hamgr.running import main as run

    return run(argv)


if __name__ == "__main__":
    sys.exit(main())
