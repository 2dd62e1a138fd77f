"""`hamgr drill`: harmless proofs that a running cluster could take over."""
