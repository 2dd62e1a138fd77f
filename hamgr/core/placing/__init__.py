"""Where groups run: functions of values."""
