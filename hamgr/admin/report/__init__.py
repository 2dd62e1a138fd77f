"""The nodes' part of `hamgr report`. hamgrd imports only `handler.py` and `job.py`; a short process does the work."""
