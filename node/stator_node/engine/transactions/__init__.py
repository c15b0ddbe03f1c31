"""Runs transactions: as one batch in one process, or by two-phase commit in a cluster.

`one_process.py` needs no locks. In a cluster a gateway runs `coordinator.py`, and leaders answer in
`participant.py`. The partition of the least key is the *primary*. Each try of a transaction is an
*attempt*, and an *anchor* is the table and hash that begin a key. See docs/design/transactions.md.
Other writes with an invocation id use the same memos: begin at `deduplication.py`.

The promise: all writes of a transaction take effect or none, whichever process dies, and no strong
read sees one item new and then another old. It holds because:

1. The other partitions commit a lock with the item's new image before they vote. The home of the
   client's token is one of them, and locks the token.
2. The primary's log alone decides. One entry holds the decision and the primary's items.
   An abort goes through the same log, and whichever comes first excludes the other.
3. A write or strong read that meets a lock first asks the primary (`lock_resolver.py`).
4. `recovery.py` has old locks decided, and forgets a commit only when all its locks are gone. An
   abort is forgotten only when the attempt is too old to commit (`memo_sweep.py`).

What would break it: releasing locks after a timeout without asking the primary. The decision may be
committed with only its answer lost, and then half of the transaction would be written.
"""
