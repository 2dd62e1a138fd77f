"""Who may speak for which cluster: tokens, certificates and their registry."""
