"""Each process's view of the cluster, and its calls to the other processes.

`view.py` learns from the storage pods' reports who leads what, and `partition_call.py` sends a
request there, with retries. `agreed_clock.py` keeps the cluster's time. Gateways, the supervisor
and the storage pods all use them.
"""
