"""Services that plain programs run: the kinds `lsb`, `heartbeat`, `command` and `process`."""
