"""Keeps the records of buckets from one scrub to the next, for all replicas of a pod.

Each replica's share follows its number of items. Invariant: they keep at most POD_BYTES_MAX.
"""

from __future__ import annotations

from collections.abc import Container

from stator_node.engine.replicas.scrub_sums.buckets import RECORD

POD_BYTES_MAX = 72 << 20
REPLICA_BYTES_MAX = 16 << 20  # A scan has a few copies of it.
BUCKET_ITEMS_MIN = 8  # Smaller buckets take more time than they save.
# A memory of another size starts empty. So a new one leaves room for its share to shrink, and it is
# kept until its share has grown by far.
NEW_PART, KEPT_PART_MIN = 0.9, 0.6


def share_of(items: int, pod_items: int) -> float:
    """Return how many buckets a replica may have."""
    size = min(POD_BYTES_MAX * items / max(pod_items, 1), REPLICA_BYTES_MAX)
    return min(size / RECORD.size, items / BUCKET_ITEMS_MIN)


class Memories:
    """The memories of a pod's replicas, by partition."""

    def __init__(self) -> None:
        self._kept: dict[int, bytes] = {}

    def for_scan(self, partition_id: int, items: int, pod_items: int) -> bytes:
        """Return the replica's memory if its size still suits, or else one of zeros."""
        kept, share = self._kept.get(partition_id, b""), share_of(items, pod_items)
        if KEPT_PART_MIN * share <= len(kept) // RECORD.size <= share:
            return kept
        return bytes(int(NEW_PART * share) * RECORD.size)

    def keep(self, partition_id: int, memory: bytes) -> None:
        """Keep a scan's memory if it fits. The others make room at their own next scrubs."""
        self._kept.pop(partition_id, None)
        if memory and len(memory) + sum(map(len, self._kept.values())) <= POD_BYTES_MAX:
            self._kept[partition_id] = memory

    def forget_all_but(self, partition_ids: Container[int]) -> None:
        self._kept = {key: memory for key, memory in self._kept.items() if key in partition_ids}
