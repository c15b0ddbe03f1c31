"""The cache: a stage of a gateway, with ports of its own, that storage nodes keep fresh.

The promise: unless freshness is switched off, a hit is at most two seconds behind the table,
through elections, splits and network partitions. No write of a partition waits for a cache. The
design is in docs/cache/design.md.

Why it holds:

- An entry is served only while the leases under which it was read are running. The cache counts a
  lease from when it asked, so it stops by its own clock if it is cut off (core's `leases.py`).
- A leader grants or renews a lease only after confirming its lead as for a strong read. The answer
  carries every changed key that the cache has not acknowledged (`subscribers.py`), and the cache
  drops those before the lease counts (`subscription.py`).
- If changes may have been missed, the grant or session is a new one. That ends the old lease and
  its entries for good.
- A miss is read at the leader, and noted before it is sent. A change that overtakes the answer
  keeps it out of the cache (`reads.py`, core's `contents.py`).

What would break it: a deposed leader that renews a lease unconfirmed, or a grant that outlives a
split. In both cases another leader takes writes, and tells this cache nothing of them.
"""
