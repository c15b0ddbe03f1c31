"""The data folder, its RocksDB database and their verification. Only this imports rocksdict.

`folder.py` opens the folder, and `rocksdb.py` is the `ItemStore`. `log_store.py` keeps Raft's logs.

The promise: after a crash or a power cut, the database opens with every synced batch, and with no
batch whose predecessors are missing. Damage is reported, and never taken for the end of the data.
The design is in docs/design/storage.md.

RocksDB alone does not ensure that. It forgives a torn end in any write-ahead log, so a flipped bit
in a record's length, or a lost end of an older log, could drop writes silently. `rocksdb.py`
therefore opens a database only after `log_files.py` has told damage from a torn end, and
`log_holes.py` has set aside the logs that follow a gap.
"""
