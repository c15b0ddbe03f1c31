"""Gives a storage node of 0.5.0 or earlier its incarnation, since its pool had no birth.

This step needs the open database, which may be encrypted. Its record shows that it has run.
"""

from __future__ import annotations

from stator_core.engine.system_partition.birth import incarnation_of_migrated
from stator_node.engine.storage.log_store import stored_partitions
from stator_node.engine.storage_node.requests.birth_requests import (
    INCARNATION_KEY,
    incarnation_operation,
)
from stator_node.interfaces import ItemStore


def migrate(store: ItemStore, cluster_id: str) -> None:
    """A node that never held a replica gets none, so that it can take part in a birth.

    Raises StorageFailed. No later write becomes durable before this one.
    """
    if store.get_from("meta", INCARNATION_KEY) is None:
        has_replicas = next(stored_partitions(store), None) is not None
        name = incarnation_of_migrated(cluster_id) if has_replicas else ""
        store.write([incarnation_operation(name)], sync=False)
