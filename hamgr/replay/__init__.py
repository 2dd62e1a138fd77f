"""Records the events that a core takes, and feeds them to a core again."""
