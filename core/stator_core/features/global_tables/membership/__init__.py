"""Global tables: which write of an item wins, what Regions send each other, who is a member.

In: stored items, tombstones, change records and other Regions' facts. Out: versions, batches of
writes, and the descriptors of replicas.
"""
