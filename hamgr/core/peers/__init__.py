"""Who is heard, on which links."""
