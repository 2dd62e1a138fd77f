"""Turns the keepalived.conf of each node into one hamgr.toml. `build` is the entrance."""
