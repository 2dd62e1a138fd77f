"""What the coordinator of one epoch knows and decides."""
