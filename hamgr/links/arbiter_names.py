"""The names that a node and its arbiter both use on their session."""

LINK = "arbiter"
ARBITER = "arbiter"
"""The link's name in the frames, and the arbiter's name as sender and receiver."""

CLUSTER = "hamgr-cluster"
"""Metadata of a session: whose keys open it. The arbiter must know before it can open the first frame."""
