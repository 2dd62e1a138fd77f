"""The promises that the simulator checks after every event."""
