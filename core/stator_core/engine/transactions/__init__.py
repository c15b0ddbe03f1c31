"""What a partition decides about transactions: their actions, locks, decisions and tokens.

The node's `engine/transactions/` runs a two-phase commit of the steps in `steps.py`. One run is an
*attempt*, and the partition of its least key is its *primary*. The promise: all actions of an
attempt take effect or none, whichever process dies at whichever moment. It holds because:

- Every other partition first locks its items, and stores their new values in the locks. No other
  client of this Region can write a locked item, and `finish` checks no condition or limit again.
- The primary's log alone decides. `decide` writes the commit with the primary's items in one entry,
  and `abort` writes a memo. Each looks for the other's record, so the first one wins.
- A lock names its primary, so any process can ask for the outcome. A write or strong read that
  meets a lock does so (`lock_resolver.py`), and does not see the old item after the commit.
- A commit is forgotten only when all its locks are gone (`recovery.py`). An abort is forgotten only
  when `is_late` refuses the attempt anyway: `memo_sweep.py` moves the partition's clock first.

What would break it: releasing an old lock without an abort at the primary. A slow gateway could
still commit there, and the transaction would lack that item. So would resending `decide`, which
does not look for an earlier commit of its own attempt. `tokens.py` has the promise of client
tokens, and docs/design/transactions.md the limits.

The entry that ends a lock carries the item again. If it only named the lock, each replica would
have to read that, at nearly twice the cost.
"""
