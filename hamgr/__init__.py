"""hamgr: a high-availability manager that fences before it takes over."""

import os

__version__ = "0.2.0"

# gRPC tells its failures to the caller as well; its own lines would stand between the operator's.
os.environ.setdefault("GRPC_VERBOSITY", "NONE")

# Its fork handlers stop its threads, and wait for ever when the system refuses a new process. We only start programs.
os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
