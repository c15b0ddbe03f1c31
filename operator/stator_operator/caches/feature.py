"""Adds Caches to the operator's process, which imports this module by its name."""

from __future__ import annotations

from stator_operator.caches.cluster_sync import ClusterSync
from stator_operator.caches.reconcile import CacheReconcile, its_cache
from stator_operator.feature import Feature
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.reconcile import PoolReconcile


def attach(pools: PoolReconcile, records: ObjectRecords) -> Feature:
    """Return the feature, which reads and writes Caches by the same means as pools."""
    sync = ClusterSync(pools.observer.api, pools.observer, records)
    caches = CacheReconcile(
        pools.observer, pools.writer, pools.status_writer, sync, pools.settings, pools.wall
    )
    return Feature("Cache", caches, caches.of_pool, its_cache, sync.once)
