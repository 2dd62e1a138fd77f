"""`hamgr drill`."""
