"""The scrub's scan, which decrypts only what has changed since the last one.

    buckets.py   the sum of entries' hashes, and what is remembered of it
    scan.py      the scan of one replica, with and without that memory
    memories.py  how a pod divides the memory among its replicas

See docs/design/storage.md.
"""
