"""The data plane: thin shells around `stator_core` that do the effects and take no decisions.

In: clients' requests by HTTP and gRPC, frames from other pods, the operator's requests. Out:
answers, and data on the disk. `stator` starts it (`commands/`); programs import `client.py` alone.
"""
