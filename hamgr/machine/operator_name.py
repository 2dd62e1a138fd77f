"""The name under which this user's requests are recorded."""

import getpass
import os
from socket import gethostname


def operator() -> str:
    """Who asks, for the record: the login behind sudo, at this host. Over the network the certificate counts."""
    try:
        user = os.environ.get("SUDO_USER") or getpass.getuser()
    except (KeyError, OSError):  # a container's user may have no name
        user = str(os.getuid())
    return f"{user}@{gethostname()}".encode(errors="backslashreplace").decode()
