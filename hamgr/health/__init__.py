"""How well this node is, and whether it could take over now."""
