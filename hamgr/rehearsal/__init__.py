"""`hamgr rehearse`: a user's cluster with real daemons in a sandbox, broken for real. Begin to read at `rehearsal.py`.

Outside of the sandbox, `plan.py` makes all that goes in, and `verdict.py` judges what comes out. Inside, `world.py` is
the first process: `stage.py` has the hardware, `trials.py` breaks it, and `witness.py` and `services.py` measure.
"""
