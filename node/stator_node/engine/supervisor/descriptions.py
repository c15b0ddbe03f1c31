"""Sends a table's description to its partitions, and tracks which of them have it.

In: the tables on record, in every round of `supervisor.py`, and a table's next description, from
`table_work.py`. Out: requests to leaders, and whether all of them have it. Invariant: while a new
description is on its way, the one on record is not sent.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from typing import Any

from stator_core.engine.partitions import state as partition_state
from stator_core.model.feeds.index_entries import LAG_SECONDS_MAX
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster.reports import identifiers_of
from stator_node.engine.cluster.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.tables.catalog import Catalog


class Descriptions:
    """The descriptions that the partitions of all tables hold."""

    def __init__(
        self, catalog: Catalog, view: ClusterView, actions: ClusterActions, ready: Container[int]
    ) -> None:
        """`ready`: the identifiers of tables whose partitions all have leaders, kept up to date."""
        self._catalog = catalog
        self._view = view
        self._actions = actions
        self._ready = ready
        self._coming: dict[int, Table] = {}  # by identifier: descriptions on their way

    async def round(self) -> None:
        """Bring the descriptions that partitions hold up to those on record."""
        for table in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            if table.status in ("CREATING", "DELETING") and not self._defers_too_long(table):
                continue
            if table.identifier not in self._coming:
                await self._describe_as(table)

    def _defers_too_long(self, table: Table) -> bool:
        """Whether a partition has not heard yet that it is to fill its table's indexes."""
        leaders = self._view.leaders_of(table.identifier) if table.is_being_filled else ()
        return not table.defers_indexes and any(each.table.defers_indexes for each in leaders)

    def let_deleted_go(self, gone: Container[int]) -> None:
        """Of a deleted table whose stream nobody can read any more, nothing is to stay."""
        for table in tuple(self._catalog.deleted.values()):
            if table.status == DELETED and self._has_no_shards(table):
                self._catalog.save_deleted(table.changed(status="DELETING"))
            elif table.status == "DELETING" and table.identifier in gone:
                self._catalog.remove_deleted(table)

    async def describe(self, table: Table) -> bool:
        """Have every partition describe its table like this. True: all of them do.

        Until `saved` is called, what is on record is not brought to them.
        """
        self._coming[table.identifier] = table
        # A partition that is between two leaders has not been told.
        return await self._describe_as(table) and all(
            map(self._every_partition, self._served(table))
        )

    def saved(self, table: Table) -> None:
        """What was described is on record by now."""
        self._coming.pop(table.identifier, None)

    def has_filled(self, table: Table, index: Index) -> bool:
        """Whether every partition of a table says that a new index has what was there before."""
        name = partition_state.index_consumer(index.identifier)

        def is_filled(replica: dict[str, Any]) -> bool:
            # A split may mark a half as filled while its changes still wait for a round of files.
            lag = replica.get("index_lags", {}).get(index.name)
            return (lag is None or lag["seconds"] <= LAG_SECONDS_MAX) and any(
                each["name"] == name and each["filled"] is None for each in replica["followers"]
            )

        return self._every_partition(table.identifier, is_filled)

    def is_described_by_all(self, table: Table) -> bool:
        """Whether every replica that can be reached holds this description."""
        fresh = {node.node_id for node in self._view.fresh()}
        return all(
            replica.describes(table)
            for identifier in identifiers_of(table)
            for replica in self._view.replicas_of(identifier)
            if replica.node_id in fresh
        )

    async def _describe_as(self, table: Table) -> bool:
        everywhere = True
        for identifier in identifiers_of(table):
            for replica in self._view.leaders_of(identifier):
                if not replica.describes(table):
                    everywhere = False
                    epoch = replica.said["description_epoch"]
                    await self._actions.describe(replica.descriptor, table, epoch)
        return everywhere and table.identifier in self._ready

    def _served(self, table: Table) -> list[int]:
        """The identifiers that clients read by this description: the table's and active indexes'.

        An index that was deleted since it was made is left out, because its partitions go.
        """
        recorded = self._catalog.tables.get(table.name)
        kept = identifiers_of(recorded) if recorded and recorded.status != "DELETING" else ()
        active = (each.identifier for each in table.global_indexes if each.status == "ACTIVE")
        return [table.identifier, *(each for each in active if each in kept)]

    def _every_partition(
        self, identifier: int, holds: Callable[[dict[str, Any]], bool] = lambda _: True
    ) -> bool:
        """Whether leaders report all partitions of a table or index, and this holds of each."""
        place = 0
        for replica in self._view.leaders_of(identifier):
            if replica.descriptor.range.start != place or not holds(replica.said):
                return False
            place = replica.descriptor.range.end
        return place == HASH_SPACE

    def _has_no_shards(self, table: Table) -> bool:
        """Whether every partition of a table says that all shards are trimmed."""
        return self._every_partition(table.identifier, lambda replica: not replica["shards"])
