"""Routes: those that move with a group, and those that a node always has."""
