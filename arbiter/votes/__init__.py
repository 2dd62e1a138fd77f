"""Keeps each cluster's vote on this host's disk."""
