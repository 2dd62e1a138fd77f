"""`hamgr import`: turns the files of Heartbeat or keepalived into a hamgr.toml."""
