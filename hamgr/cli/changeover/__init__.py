"""`hamgr changeover`: takes a running cluster over from keepalived or Heartbeat."""
