"""`hamgr why` and `hamgr events`: what happened, and for what reason."""
