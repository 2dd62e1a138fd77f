"""What faults would do to a user's cluster: its own configuration, run by the real core in the simulator."""
