"""A partition's state, and how writes, splits and merges change it.

`partition.py` evaluates a write, and `changes.py` applies the log entries that change the partition
itself (`state.py`, `descriptor.py`). The node's replicas call both.

A split or merge moves no items. It is a log entry, which every replica applies at the same index.
The promise: at most one partition at a time takes writes and strong reads for a key, and that
partition has all earlier writes to it. `merge.py` has the argument for merges. For a split:

- Applying SPLIT shrinks the parent's range and creates the child's replica on the same node, in one
  batch (`changes.py`, `replicas/lifecycle.py`). So the child begins with every earlier write.
- From proposing SPLIT until applying it, the leader proposes no writes. Those that it has evaluated
  meanwhile are refused (`WRITE_BARRIERS`, `replicas/proposing.py`).
- Nor does it use its lease in that time, since its followers may apply the entry first and let the
  child serve (`replicas/hosted_replica.py`).
- Afterwards it refuses keys outside its range (`operations/key_guard.py`). So an outdated map of
  partitions (`map.py`) costs a gateway one more hop, and no wrong answer.

What would break it: a write in the parent's log after SPLIT, for a key of the child. Two logs would
write that key, and each node could store the two writes in a different order.
"""
