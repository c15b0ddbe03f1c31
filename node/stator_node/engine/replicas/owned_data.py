"""Deletes a removed replica's data without touching that of the pod's other replicas.

Ranges can overlap around a split or a merge, and all replicas share one store. Safe to repeat.
"""

from __future__ import annotations

from collections.abc import Iterable

from stator_core.engine.partitions.received import overlap
from stator_core.engine.partitions.state import PartitionState
from stator_node.interfaces import ItemStore


def share_data(one: PartitionState, other: PartitionState) -> bool:
    """Return whether both own some stored key."""
    return bool(overlap(one.owned_ranges(), other.owned_ranges()))


def delete_owned(store: ItemStore, state: PartitionState, others: Iterable[PartitionState]) -> None:
    """Delete what a partition owned, except for what the others own. Raises StorageFailed."""
    kept = sorted(owned for other in others for owned in other.owned_ranges())
    for family, start, end in state.owned_ranges():
        for other_family, kept_start, kept_end in kept:
            if other_family == family and start < kept_end and kept_start < end:
                if start < kept_start:
                    store.delete_range(family, start, kept_start)
                start = kept_end
        if start < end:
            store.delete_range(family, start, end)
