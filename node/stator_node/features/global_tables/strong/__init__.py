"""Strongly consistent global tables: a Raft log that three Regions share orders every write.

The promise: writes and strong reads of an item are linearizable across Regions, and an answered
write survives the loss of one Region. The design is in docs/global-tables/design.md.

Why it holds:

- A write is evaluated in its own Region, and names a log index that the items there had reached
  (`items.py`). The log's leader appends it only if no later entry writes that item (core's
  `ordering.py`). Otherwise the Region catches up and evaluates it again.
- Items change only by committed entries, which `replication/` applies. A write is answered once its
  own Region has applied it. A strong read, and a failed condition, wait for a read index.
- A write is offered in one term only. If an entry of a later term is applied first, the write can
  never commit, so trying again cannot apply it twice (core's `member.py`).
- A Region's member keeps its votes and entries in the table's first partition, and acts only while
  it leads that partition (`hosted_member.py`).

What would break it: failing a condition on the local item alone, which may lack a write that
another Region has answered. Or a new leader that knows of no earlier writes and accepts any index:
two Regions could then both increment a counter from the same value.

Partitions do not span Regions: a lost pod would be a lost Region, and three supervisors would have
to agree on splits. Raft's snapshots are not used, because a witness has no items. Ending the table
is a log entry, so the remaining Region has every write. An idle table sends sixteen messages a
second.
"""
