"""How an arbiter gives its vote: for the third host and for a disk alike."""
