"""What one node has by itself: its groups, its disk, and the outbox of the present step."""
