"""The replicas of one pod: drives their Raft groups, and keeps their logs and state.

`replica_host.py` runs all replicas, and `hosted_replica.py` drives one. `confirmed_reads.py`
explains strong reads, and `lifecycle.py` splits and merges. See docs/design/replication.md.

The promise: an answered write survives any crashes, and the loss of a minority of disks. The core's
Raft decides what to do, and this package keeps the order that its proof needs:

1. Votes and acknowledgements leave only after the sync of what they vouch for (`hosted_replica.py`,
   `sync_loop.py`; Ongaro's thesis, 3.8).
2. A leader sends entries while its own disk writes them, and counts itself towards the quorum only
   after its sync (thesis, 10.2.1).
3. Items and the applied index are stored in one batch (`applying.py`). That needs no sync: a crash
   loses both together, and the log replays them.
4. A writer is answered after the leader has applied its entry (`commit/raft_commit.py`). A follower
   may apply it later, together with the next ones (`hosted_replica.py`).

What would break it: acknowledging an entry before its sync. Leader and follower would count as a
quorum, the follower loses power and the entry, and then elects the third replica, which never had
it.
"""
