"""Removes a deleted table once its streams have ended: first its partitions, then its record.

Usually the leaders trim the shards. Without the table's key or a majority there is no leader, so
the shards' reported ends decide. Invariant: a missing key alone removes no stream that was closed,
because the key may return.
"""

from __future__ import annotations

import logging
from collections.abc import Container, Iterator

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.engine.placement.types import Reason
from stator_core.engine.quorum_recovery.survey import deletion_needs_partitions
from stator_core.model.feeds.deleted_tables import have_expired
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reports import holds_everywhere
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.tables.catalog import Catalog

logger = logging.getLogger(__name__)

NO_REPLICA = (
    "its deletion waits for a partition that no answering node holds;"
    " start its nodes, or run `stator recover` if they are lost for good"
)


def keyless_tables(catalog: Catalog) -> frozenset[int]:
    """Return the deleted tables that lack their key. Nobody repairs them, or waits for them."""
    kept = (each for each in catalog.deleted.values() if each.status == DELETED)
    return frozenset(each.identifier for each in kept if catalog.missing_keys.is_keyless(each))


def stalled_deletions(catalog: Catalog, view: ClusterView) -> Iterator[Reason]:
    fresh = {each.node_id for each in view.fresh()}
    for table in catalog.tables.values():
        if table.status == "DELETING" and deletion_needs_partitions(table):
            held = (each for each in view.replicas_of(table.identifier) if each.node_id in fresh)
            if any(gaps_between(sorted(each.descriptor.range for each in held))):
                yield Reason(f"table {table.name}", NO_REPLICA)


def remove_ended(catalog: Catalog, view: ClusterView, gone: Container[int], now: float) -> None:
    """`gone` has the tables of which no partition is left. Raises StorageFailed."""
    for table in tuple(catalog.deleted.values()):
        if table.is_kept or any(each.identifier not in gone for each in table.global_indexes):
            continue
        if table.status == DELETED and (why := _why_ended(table, catalog, view, now)):
            catalog.save_deleted(table.changed(status="DELETING"))
            logger.info("the streams of the deleted table %s are removed: %s", table.name, why)
        elif table.status == "DELETING" and table.identifier in gone:
            catalog.remove_deleted(table)


def _why_ended(table: Table, catalog: Catalog, view: ClusterView, now: float) -> str | None:
    leaders, keys = view.leaders_of(table.identifier), catalog.missing_keys
    if holds_everywhere(leaders, lambda replica: not replica["shards"]):
        return "all shards are trimmed"
    if holds_everywhere(leaders, lambda _: True) and not keys.is_keyless(table):
        return None
    closed = [it.shards for it in view.replicas_of(table.identifier) if it.table.status == DELETED]
    if not closed and keys.is_locked(table):  # A power cut has undone the end of its shards.
        return "they cannot be closed without its key"
    return "they have expired" if have_expired(closed, horizon_at(int(now * 1000))) else None
