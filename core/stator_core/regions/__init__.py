"""Global tables: which write of an item wins, and what Regions send each other.

In: stored items, tombstones and change records. Out: versions, and batches of writes.
"""
