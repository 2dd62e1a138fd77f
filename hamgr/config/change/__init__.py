"""Changes a configuration: edits its text, compares two, and switches to a pushed one."""
