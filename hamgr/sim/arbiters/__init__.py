"""The simulated arbiters: a third host, or a shared disk."""
