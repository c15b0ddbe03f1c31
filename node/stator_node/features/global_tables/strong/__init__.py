"""Strongly consistent global tables: a log that three Regions share orders every write.

In: writes and strong reads at their partitions, and messages of other Regions. Out: messages, and
committed writes, which `replication/` takes in like those that arrive.
"""
