"""The commands of hamgr-arbiter for its operator."""
