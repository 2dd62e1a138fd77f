"""A simulated machine, with all that is in it: disk, guard, groups, daemon."""
