"""`hamgr rehearse`."""
