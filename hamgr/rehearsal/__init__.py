"""`hamgr rehearse`: a user's cluster with real daemons in a sandbox, broken for real. Begin to read at `rehearsal.py`.

outside   rehearsal.py  plan.py (wiring.py, stand_ins.py, configuration.py)  rest.py  verdict.py
inside    world.py  sandbox.py  trials.py  stage.py (machine.py, devices.py, disks.py)  services.py  witness.py
"""
