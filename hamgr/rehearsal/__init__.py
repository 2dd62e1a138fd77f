"""`hamgr rehearse`: a user's configuration in namespaces, under real faults."""
