"""`make soak`: does a server cost on its thirtieth day what it cost at first?

`deployment.py` starts real processes with every feature on, and `applications.py` uses them.
`run.py` moves their clock step by step, and records the figures of `measurements.py` for
each day. `verdict.py` decides whether any has grown, and `picture.py` draws them.
"""
