"""`kind = "systemd"`: a unit of systemd."""
