"""Tracks how far the streams of this pod's partitions have been read, for the iterator age.

The pod's report gives the furthest position, and the oldest record after it. A reader may go on at
another replica, so `supervisor/status.py` believes the replica that was read furthest.
Invariant: a position only moves forward, until a newer stream of the table replaces it.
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
        """Note that a reader has reached this position."""
        before = self._by_partition.get(partition_id, position)
        self._by_partition[partition_id] = max(before, position)

    def forget(self, partition_id: int) -> None:
        self._by_partition.pop(partition_id, None)

    def of(self, partition_id: int) -> ReadPosition | None:
        return self._by_partition.get(partition_id)

    def report(self, partition_id: int) -> dict[str, Any] | None:
        """Return the furthest position, or None if none was read here. Raises StorageFailed."""
        position = self._by_partition.get(partition_id)
        if position is None:
            return None
        unread = first_stamp(self._store, partition_id, position.until - 1)
        return {**position._asdict(), "oldest_unread": unread}
