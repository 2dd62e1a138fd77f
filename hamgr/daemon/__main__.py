"""`python -m hamgr.daemon` is hamgrd."""

import sys

from hamgr.daemon import main

if __name__ == "__main__":
    sys.exit(main())
