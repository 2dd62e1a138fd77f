"""`hamgr setup`: creates a cluster, adds a node, or replaces one. `command.py` chooses which."""
