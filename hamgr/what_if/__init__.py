"""`hamgr what-if`: a user's configuration in the simulator."""
