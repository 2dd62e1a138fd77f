"""Hooks: commands that hamgr runs when a group comes to a node or leaves it."""
