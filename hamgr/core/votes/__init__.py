"""Who leads: epochs, candidates, the arbiter's vote, leases."""
