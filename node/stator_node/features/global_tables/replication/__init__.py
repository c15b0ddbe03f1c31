"""Replicates items between Regions: each leader sends its own writes, and applies those that win.

In: the `Replication` of a table's descriptor, and batches from other Regions. Out: batches, and how
far each link has come. Who the replicas are is decided in `membership/`.
"""
