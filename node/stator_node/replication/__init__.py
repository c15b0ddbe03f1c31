"""Items between Regions: each leader sends what began here, and takes in what wins.

In: the `Replication` of a table's descriptor, and batches from other Regions. Out: batches, and how
far each link has come. Who the replicas are is decided in `regions/`.
"""
