"""Installs, upgrades and removes hamgr on machines with a clean Debian."""
