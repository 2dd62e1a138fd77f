"""A node's way to its arbiter, which is a third host or a disk."""
