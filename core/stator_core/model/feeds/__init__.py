"""What follows from a write: index entries, stream records and shards, expiry entries.

In: an item before and after. Out: what to store or show. Called by `partitions/`, and by the node's
feeders and sweeps.
"""
