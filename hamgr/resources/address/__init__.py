"""`kind = "vip"`: an address that moves."""
