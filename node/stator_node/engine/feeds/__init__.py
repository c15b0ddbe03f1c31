"""Feed consumers and sweeps: they read what was applied, and are never part of a write.

In: a partition's feed of changes, and time. Out: index entries, stream records, deletions of
expired items. Run by `local/` and `storage_node/`.
"""
