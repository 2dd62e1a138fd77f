"""`hamgr replay`."""
