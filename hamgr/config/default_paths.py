"""The paths that every command needs. They stand apart from the model, which is slow to import."""

from pathlib import Path

DEFAULT_CONFIG = Path("/etc/hamgr/hamgr.toml")
DEFAULT_ADMIN_SOCKET = Path("/run/hamgr/admin.sock")
