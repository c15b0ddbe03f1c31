"""The scrub's scan, which decrypts only what has changed since the last one.

    buckets.py   the sum of entries' hashes, and what is remembered of it
    scan.py      the scan of one replica, with and without that memory
    memories.py  how a pod divides the memory among its replicas

See docs/design/storage.md.

Some entries are always decrypted: the first item, so that a missing key fails the scrub, and the
system partition, local indexes, change records, oversized buckets, and an index's partition that
ends within a partition key. So is everything in a directory that is still being encrypted. A bucket
with a wrong checksum is never remembered.
"""
