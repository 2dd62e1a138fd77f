"""The words of `hamgr drill`, for the configuration, the daemon and the command line: its proofs and their results."""

FENCE, RESERVE, LINKS, ARBITER, HANDOVER = "fence", "reserve", "links", "arbiter", "handover"
HARMLESS = (FENCE, RESERVE, LINKS, ARBITER)
PROOFS = (*HARMLESS, HANDOVER)

PASSED, FAILED, SKIPPED, RUNNING, PENDING = "passed", "failed", "skipped", "running", "pending"
