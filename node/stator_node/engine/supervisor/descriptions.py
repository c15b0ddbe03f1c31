"""Sends the catalog's descriptions to the partitions, and tracks which of them have applied one.

Invariant: only a record is sent, and `system_partition/epochs.py` holds it back until it is
committed. No partition waits for another: each node gets its requests from a task of its own, and a
newer revision replaces one that is still being sent.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Callable

from stator_core.engine.partitions import state as partition_state
from stator_core.model.feeds.index_entries import LAG_SECONDS_MAX
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import holds_everywhere, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.tables.catalog import SERVING, Catalog
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)


class Descriptions:
    """The descriptions that the partitions of all tables hold."""

    def __init__(self, catalog: Catalog, view: ClusterView, actions: ClusterActions) -> None:
        self._catalog = catalog
        self._view = view
        self._actions = actions
        # By table identifier and node: the revision that is being sent there.
        self._sending: dict[tuple[int, str], int] = {}
        self._tasks = Tasks()
        self.are_missing = False  # whether a leader has lacked a revision since the last round

    def stop(self) -> None:
        self._tasks.cancel()

    def round(self) -> None:
        """Begin to send each record to the leaders that lack its revision."""
        self.are_missing = False
        for record in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            if record.status != "DELETING":  # Its deletion decides when they hear of it.
                self.send(record)

    def send(self, record: Table) -> None:
        """Begin to send a table's present record to the leaders that lack its revision."""
        by_node: dict[str, list[ReportedReplica]] = defaultdict(list)
        for replica in self.lacking(record):
            by_node[replica.node_id].append(replica)
        self.are_missing |= bool(by_node)
        for node_id, replicas in by_node.items():
            if self._sending.get((record.identifier, node_id), -1) < record.revision:
                self._sending[record.identifier, node_id] = record.revision
                self._tasks.start(self._send_to(node_id, replicas, in_force(record)))

    def lacking(self, record: Table) -> list[ReportedReplica]:
        """Return the leaders of a table and its indexes that have not applied this revision."""
        return [
            replica
            for identifier in identifiers_of(record)
            for replica in self._view.leaders_of(identifier)
            if not replica.has_applied(record)
        ]

    def is_acknowledged(self, record: Table) -> bool:
        """Return whether every partition that clients use has a leader with this revision.

        A later revision counts too. The present record is sent to those that lack it.
        """
        present = self._present(record)
        self.send(present)
        return not self.lacking(record) and all(map(self._every_partition, _served(present)))

    def _present(self, record: Table) -> Table:
        named = self._catalog.tables.get(record.name)
        if named is not None and named.identifier == record.identifier:
            return named
        return self._catalog.deleted.get(record.identifier, record)

    def has_filled(self, table: Table, index: Index) -> bool:
        """Return whether every partition has sent its existing items to a new index."""
        name = partition_state.index_consumer(index.identifier)

        def is_filled(replica: ReportedReplica) -> bool:
            # A split may mark a half as filled while its changes still wait for a round of files.
            lag = replica.index_lags.get(index.name)
            return (lag is None or lag.seconds <= LAG_SECONDS_MAX) and any(
                each.name == name and each.filled is None for each in replica.followers
            )

        return self._every_partition(table.identifier, is_filled)

    def has_indexed(self, table: Table) -> bool:
        """Return whether the indexes of a table that takes no writes have all of its items."""
        names = [each.name for each in table.global_indexes if each.status != "DELETING"]

        def is_indexed(replica: ReportedReplica) -> bool:
            lags = replica.index_lags
            is_level = all(name in lags and not lags[name].records for name in names)
            return is_level and all(each.filled is None for each in replica.followers)

        return self._every_partition(table.identifier, is_indexed)

    def is_applied_by_all(self, record: Table) -> bool:
        """Return whether every replica that can be reached has applied this revision."""
        fresh = {node.node_id for node in self._view.fresh()}
        return all(
            replica.has_applied(record)
            for identifier in identifiers_of(record)
            for replica in self._view.replicas_of(identifier)
            if replica.node_id in fresh
        )

    async def _send_to(self, node_id: str, replicas: list[ReportedReplica], copy: Table) -> None:
        key = copy.identifier, node_id
        try:
            for replica in replicas:
                if self._sending.get(key) == copy.revision:
                    await self._actions.describe(replica.descriptor, copy)
        except Exception:
            logger.exception("table %s could not be described to node %s", copy.name, node_id)
        if self._sending.get(key) == copy.revision:
            del self._sending[key]

    def _every_partition(
        self, identifier: int, holds: Callable[[ReportedReplica], bool] = lambda _: True
    ) -> bool:
        """Return whether leaders report the whole table or index, and `holds` is true of each."""
        return holds_everywhere(self._view.leaders_of(identifier), holds)


def _served(record: Table) -> list[int]:
    """Return the identifiers of the table, and of the global indexes that clients may read."""
    copy = in_force(record)
    indexes = copy.global_indexes if copy.status in SERVING else ()
    readable = (index.identifier for index in indexes if index.status in SERVING)
    return [record.identifier, *readable]
