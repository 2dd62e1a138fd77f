"""Warns of what a configuration allows, and what will hurt one night."""
