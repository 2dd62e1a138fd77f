"""A node's state directory: what it must not forget."""
