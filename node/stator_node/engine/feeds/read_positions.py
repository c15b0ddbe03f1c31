"""Tracks how far the streams of this pod's partitions have been read, for the iterator age.

In: each part of a feed that a reader is given (`item_requests.py`). Out, in the pod's report
(`node_requests.py`): how far the furthest reader has come, and the oldest record that it has not
read. A reader may go on at another replica, so `supervisor/status.py` believes the replica that was
read furthest. Invariant: a position goes forward only, until a newer stream of the table takes its
place.
"""

from __future__ import annotations

from typing import Any

from stator_node.engine.feeds.feed_reading import ReadPosition, first_stamp
from stator_node.interfaces import ItemStore


class ReadPositions:
    """The positions of one pod, by partition."""

    def __init__(self, store: ItemStore) -> None:
        self._store = store
        self._by_partition: dict[int, ReadPosition] = {}

    def note(self, partition_id: int, position: ReadPosition) -> None:
        """Somebody has read a partition's feed so far."""
        before = self._by_partition.get(partition_id, position)
        self._by_partition[partition_id] = max(before, position)

    def report(self, partition_id: int) -> dict[str, Any] | None:
        """The furthest position; None: nobody has read here. Raises StorageFailed."""
        position = self._by_partition.get(partition_id)
        if position is None:
            return None
        unread = first_stamp(self._store, partition_id, position.until - 1)
        return {**position._asdict(), "oldest_unread": unread}
