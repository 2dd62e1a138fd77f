"""`hamgr what-if`."""
