"""The events of all nodes, on the disk of each."""
