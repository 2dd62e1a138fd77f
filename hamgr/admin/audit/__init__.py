"""The audit record: who changed what, kept on all nodes. `recorder.py` is the way in."""
