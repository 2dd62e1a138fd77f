"""Reads the tables of hamgr.toml, one module a table."""
