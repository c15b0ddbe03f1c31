"""Destroys replicas that never had a state, once their group cannot need them.

The planner does not see them, because they cannot say which table they belong to.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.evidence.replicas import replica_empty
from stator_node.engine.cluster_client.partition_view import REPORT_AGE_SECONDS_MAX
from stator_node.engine.cluster_client.reports import holds_everywhere, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.tables.catalog import Catalog

# After this time, the leaders' reports show even a partition that a split had only just created.
UNKNOWN_SECONDS: Final = 4 * REPORT_AGE_SECONDS_MAX


class EmptyReplicas:
    def __init__(self, catalog: Catalog, view: ClusterView, actions: ClusterActions) -> None:
        self._catalog = catalog
        self._view = view
        self._actions = actions
        self._seen_at: dict[int, float] = {}  # by partition: since when it has an empty replica

    async def clear(self, now: float) -> None:
        """Destroy those that were removed, or whose partition was merged away or deleted."""
        nodes = self._view.fresh()
        empty = [
            (node.node_id, each.partition_id, each.replica_id)
            for node in nodes
            for each in node.report.empty
        ]
        self._seen_at = {number: self._seen_at.get(number, now) for _, number, _ in empty}
        if not empty:
            return
        tables = *self._catalog.tables.values(), *self._catalog.deleted.values()
        identifiers = SYSTEM_IDENTIFIER, *(it for each in tables for it in identifiers_of(each))
        by_table = [self._view.leaders_of(each) for each in identifiers]
        leaders = [replica for each in by_table for replica in each]
        led = {each.descriptor.partition_id: each.descriptor for each in leaders}
        gone = {partition_id for each in leaders for partition_id in each.absorbed}
        unknown = {
            partition_id
            for partition_id, since in self._seen_at.items()
            if now - since > UNKNOWN_SECONDS
            if not any(partition_id in node.replicas for node in nodes)
        }
        if unknown and all(holds_everywhere(each, lambda _: True) for each in by_table):
            gone |= unknown  # Other partitions hold all keys of all tables.
        for node_id, partition_id, replica_id in empty:
            was_removed = (
                (descriptor := led.get(partition_id)) is not None
                and descriptor.replica(replica_id) is None
                and replica_id < descriptor.next_replica_id
            )
            is_held = partition_id in gone
            if evidence := replica_empty(
                partition_id, replica_id, was_removed=was_removed, is_range_held=is_held
            ):
                await self._actions.destroy(node_id, evidence)
