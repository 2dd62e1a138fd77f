"""What can fail in a user's cluster, and what came of it. `hamgr what-if` and `hamgr rehearse` share these words."""
