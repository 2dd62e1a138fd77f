"""The scripts of /usr/share/heartbeat by their own names, for the programs and administrators that call them."""
