"""The merge protocol: the right partition freezes, the left one takes it over or refuses for good.

Both partitions lie on the same nodes, so no item moves. But no transaction spans their two logs.
The promise: no key is served by both, no write is lost, and a supervisor can always end a freeze
while both have leaders. It holds because:

- FREEZE, in the right's log, names one `Generation` of the left. From then on the right takes no
  writes or strong reads, and changes only its cursors and feed.
- MERGE, in the left's log, fits only that generation. It is asked for once the freeze is durable on
  every node (`merge_steps.py`), and a node applies it only when its own right replica is frozen
  (`replicas/lifecycle.py`). So each node has all of the right's writes.
- The left's log alone decides. MERGE adds the right to `absorbed`. Any other rise of the left's
  `range_epoch`, such as REFUSE_MERGE after a timeout, rules the merge out.
- THAW is asked for only on a report that rules the merge out. `range_epoch` and `absorbed` only
  grow, so such a report stays true however old it is.

What would break it: thawing on a timeout. A delayed MERGE could still apply, and both partitions
would take writes for the same keys. The functions below check every condition.

`changes.py` calls these functions to apply an entry, and a leader calls them to check one before it
proposes it.

A node whose right replica is gone, or not frozen within ten seconds, rebuilds its left one.
`absorbed` grows by 70 KB a year at one merge an hour.
"""

from __future__ import annotations

from dataclasses import replace

import orjson

from stator_core.engine.partitions import archive_spans
from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import ChangeRefused, Generation
from stator_core.engine.partitions.state import EXPIRIES, FeedCursor, PartitionState, place_key


def freeze_body(left: Generation, range_epoch: int) -> bytes:
    """Return the body of a FREEZE entry, valid at this `range_epoch`, for the neighbour `left`."""
    return orjson.dumps({"left": _pair(left), "range_epoch": range_epoch})


def merge_body(right: PartitionState) -> bytes:
    """Return the body of a MERGE entry, which holds the right partition's frozen state."""
    return orjson.dumps({"right": partition_state.to_json(right).decode()})


def thaw_body(left: Generation) -> bytes:
    """Return the body of a THAW entry, which says that `left` will never take this one over."""
    return orjson.dumps({"left": _pair(left)})


def refuse_body(range_epoch: int) -> bytes:
    """Return the body of a REFUSE_MERGE entry, which ends this epoch of the left's range."""
    return orjson.dumps({"range_epoch": range_epoch})


def frozen(state: PartitionState, left: Generation, range_epoch: int) -> PartitionState:
    """Return the right partition, frozen until `left` takes it over. Raises ChangeRefused."""
    _check_may_merge(state)
    if state.descriptor.range_epoch != range_epoch:
        raise ChangeRefused(f"planned for epoch {range_epoch} of the range")
    if state.descriptor.joint is not None or state.descriptor.learners:
        raise ChangeRefused("a partition that is changing its members does not merge")
    return replace(state, frozen_for=left)


def merged(state: PartitionState, right: PartitionState, stamp: int) -> PartitionState:
    """Return the left partition after it has taken over the right one. Raises ChangeRefused."""
    _check_may_merge(state)
    # If the left's epoch has risen since the freeze, the right may already serve again.
    if right.frozen_for != state.descriptor.generation:
        raise ChangeRefused(f"{right.frozen_for} was meant, this is {state.descriptor.generation}")
    if right.table != state.table:
        raise ChangeRefused("the two describe their table differently")
    descriptor = partition_descriptor.merge(state.descriptor, right.descriptor)
    border = place_key(descriptor.table_identifier, right.descriptor.range.start).hex()
    return replace(
        state,
        descriptor=descriptor,
        cursors=tuple(_of_both(each, border, stamp) for each in state.cursors),
        absorbed=state.absorbed | right.absorbed | {right.descriptor.partition_id},
        spans=state.owed_spans
        + archive_spans.inherited(right.owed_spans, right.archived or 0, stamp),
    )


def thawed(state: PartitionState, left: Generation) -> PartitionState:
    """Return the right partition, serving again. Raises ChangeRefused."""
    if state.frozen_for != left:
        raise ChangeRefused(f"it is frozen for {state.frozen_for}, not for {left}")
    # With the next epoch, a delayed copy of the FREEZE no longer fits.
    return replace(_in_next_epoch(state), frozen_for=None)


def refused(state: PartitionState, range_epoch: int) -> PartitionState:
    """Return the left partition in its next epoch, which no MERGE meant for this one fits.

    Raises ChangeRefused.
    """
    if state.descriptor.range_epoch != range_epoch:
        raise ChangeRefused(f"planned for epoch {range_epoch} of the range")
    return _in_next_epoch(state)


def _check_may_merge(state: PartitionState) -> None:
    """Raise ChangeRefused unless this partition may be either side of a merge."""
    if state.frozen_for is not None:
        raise ChangeRefused(f"it is frozen for {state.frozen_for}")
    if state.shards:
        # A shard has one parent (AWS: DescribeStream, Shard), and readers order records by that
        # descent. A shard that continued two could not be read in order.
        raise ChangeRefused("a partition with a stream does not merge")
    if state.table.triggers and not state.is_of_index:
        raise ChangeRefused("a partition with a trigger does not merge")
    if any(each.filled is not None and each.name != EXPIRIES for each in state.cursors):
        raise ChangeRefused("an index is being filled")


def _of_both(cursor: FeedCursor, border: str, stamp: int) -> FeedCursor:
    """Return a consumer's cursor for the merged partition.

    The right's changes were all delivered before the merge, so cursors stay. Only the index by
    expiry is kept by partition, so the left fills it again from the right's first key.
    """
    if cursor.name != EXPIRIES or cursor.filled is not None:
        return cursor
    return FeedCursor(cursor.name, stamp, border)


def _in_next_epoch(state: PartitionState) -> PartitionState:
    old = state.descriptor
    new = replace(old, range_epoch=old.range_epoch + 1, parents=(old.generation,))
    return replace(state, descriptor=new)


def _pair(generation: Generation) -> list[int]:
    return [generation.partition_id, generation.range_epoch]
