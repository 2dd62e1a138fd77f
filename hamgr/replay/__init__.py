"""Records the events that a core takes, and feeds them to a core again.

    witness.py  notes each step       tape.py  makes lines of them     packing.py  packs those     shelf.py  keeps them
    reading.py  finds the segments    player.py  feeds them to a core

`recorder.py` and `keeper.py` join the first row in hamgrd. `classes.py`, `values.py` and `checkpoint.py` turn the
core's objects into JSON and back.
"""
