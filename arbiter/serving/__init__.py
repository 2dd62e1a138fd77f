"""Serves the sessions of the nodes."""
