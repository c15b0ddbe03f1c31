"""The data plane: does the input and output for the decisions of `stator_core`.

In: clients' requests by HTTP and gRPC, frames from other pods, the operator's requests. Out:
answers, and data on the disk. `stator` starts it (`cli/`); programs import `client/` alone.
"""
