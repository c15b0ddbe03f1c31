"""Owns the flushes and compactions that RocksDB would not start by itself.

The database notes deletions and slow reads in its `backlog.py`. That wakes `housekeeper.py`, which
reads the state of the files (`survey.py`), and asks `stator_core.engine.housekeeping` what is worth
doing. Every flush and compaction of a running process goes through `steps.py`, also those for a
full disk, an ingestion or encryption. `pace.py` says when a step may begin.

The promise: housekeeping never changes what a read returns, also after a crash. It writes no key,
deletes no file itself and stores no progress. RocksDB replaces a compaction's files by one record
in MANIFEST, and drops a tombstone only together with all that it covers. Deleting the files of a
range directly would break this, because an older value could outlive its tombstone.
"""
