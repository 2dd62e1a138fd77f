"""`kind = "ocf"`: an agent with the OCF Resource Agent API."""
