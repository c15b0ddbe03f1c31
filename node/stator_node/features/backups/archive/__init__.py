"""Writes tables' changes and bases to the object store, and reads any moment of them again.

In: the feeds of partitions. Out: `reader.py`, which needs the store alone, and the archive manager
of a cluster's own timelines and retained points (`interface.py`), on which backups, restores and
exports are built.
"""
