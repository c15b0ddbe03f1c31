"""Feed consumers and sweeps: they read what was applied, and are never part of a write.

`consumer.py` follows a partition's feed of changes, and `index_feeder.py` keeps global indexes with
it. `expiry_sweep.py` deletes expired items. `feed_reading.py` and `feed_maintenance.py` serve and
trim the feed for streams. `local/` and `storage_node/` run them. See docs/design/change-feed.md.

A consumer reads new changes at once, and only its backlog waits for the scheduler. With the
scheduler's share alone, an index would never catch up at full load. The archive uses only the
consumer's reader, since it writes all partitions' changes as one object. Caches and vectors hold
only memory, so they follow the applied writes, and no write pays for a record on their account.
"""
