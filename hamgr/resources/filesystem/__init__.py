"""`kind = "filesystem"`: a file system that one machine mounts at a time."""
