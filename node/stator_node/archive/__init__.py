"""Writes tables' changes and bases to the object store, and reads any moment of them again.

In: the feeds of partitions. Out: `reader.py`, which needs the store alone, and the keeper of a
cluster's own lines and pins (`keeping.py`), on which backups, restores and exports are built.
"""
