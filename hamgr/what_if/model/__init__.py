"""The simulator's parts, with a user's hardware in place of chance. They stand in for what hamgrd does on a machine."""
