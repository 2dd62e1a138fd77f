"""Health checks of a service: the kinds `tcp`, `http` and `check`."""
