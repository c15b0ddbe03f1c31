"""Strong tables: each write is ordered by the journal that three Regions share.

In: writes and strong reads at their partitions, and letters of other Regions. Out: letters, and
committed writes, which `replication/` takes in like those that arrive.
"""
