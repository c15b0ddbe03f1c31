"""Sends a table's description to its partitions, and tracks which of them have it.

Each round of `supervisor.py` sends the recorded descriptions. `table_work.py` sends a table's next
description before it records it. Invariant: while a new description is on its way, the recorded one
is not sent, because that would undo it. No partition waits for another: each node gets its requests
from a task of its own, and a newer description replaces one that is still being sent.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Callable, Container

from stator_core.engine.partitions import state as partition_state
from stator_core.model.feeds.index_entries import LAG_SECONDS_MAX
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import holds_everywhere, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.tables.catalog import Catalog
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)


class Descriptions:
    """The descriptions that the partitions of all tables hold."""

    def __init__(
        self, catalog: Catalog, view: ClusterView, actions: ClusterActions, ready: Container[int]
    ) -> None:
        """`ready`: the live set of the identifiers of tables whose partitions all have leaders."""
        self._catalog = catalog
        self._view = view
        self._actions = actions
        self._ready = ready
        self._first_own_identifier = catalog.next_identifier
        self._unrecorded: set[int] = set()  # tables whose activation an outage has held up
        self._coming: dict[int, Table] = {}  # by identifier: descriptions on their way
        # By table identifier and node: the description that is being sent there.
        self._sending: dict[tuple[int, str], Table] = {}
        self._tasks = Tasks()
        self.are_missing = False  # whether the last round found a leader with another description

    def stop(self) -> None:
        self._tasks.cancel()

    def round(self) -> None:
        """Begin to send the recorded descriptions to the partitions that hold others."""
        self.are_missing = False
        for table in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            if table.status in ("CREATING", "DELETING") and not self._is_being_loaded(table):
                continue
            if table.identifier not in self._coming:
                self._describe_as(table)

    def _is_being_loaded(self, table: Table) -> bool:
        """Return whether a restore or import fills the table, and its partitions say so too."""
        if not table.is_being_filled or table.replication is not None:
            return False
        return all(each.table.is_being_filled for each in self._view.leaders_of(table.identifier))

    async def describe(self, table: Table) -> bool:
        """Send a new description to all partitions. Return whether all of them have it.

        The recorded description is not sent to them until `saved` is called.
        """
        self._coming[table.identifier] = table
        # A partition that is between two leaders has not been notified.
        return (
            self._describe_as(table)
            and table.identifier in self._ready
            and all(map(self._every_partition, self._served(table)))
        )

    def saved(self, table: Table) -> None:
        """Let `round` send the table's recorded description again."""
        self._coming.pop(table.identifier, None)
        recorded = self._catalog.tables.get(table.name)
        if recorded is not None and (recorded.status, table.status) == ("CREATING", "ACTIVE"):
            self._unrecorded.add(table.identifier)
        else:
            self._unrecorded.discard(table.identifier)

    def note_outage(self) -> None:
        """Note that the control store is away, so that gateways describe tables as the pods do."""
        tables = self._catalog.tables.values()
        self._unrecorded.update(each.identifier for each in tables if each.status == "CREATING")

    def is_active_only_at_pods(self, name: str) -> bool:
        """Return whether pods report a table as ACTIVE that an outage has left CREATING."""
        recorded, reported = self._catalog.tables.get(name), self._view.tables.get(name)
        if recorded is None or reported is None or recorded.identifier != reported.identifier:
            return False
        identifier = recorded.identifier
        is_late = identifier < self._first_own_identifier or identifier in self._unrecorded
        return is_late and (recorded.status, reported.status) == ("CREATING", "ACTIVE")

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

    def is_described_by_all(self, table: Table) -> bool:
        """Return whether every replica that can be reached holds this description."""
        fresh = {node.node_id for node in self._view.fresh()}
        return all(
            replica.describes(table)
            for identifier in identifiers_of(table)
            for replica in self._view.replicas_of(identifier)
            if replica.node_id in fresh
        )

    def _describe_as(self, table: Table) -> bool:
        """Begin to send a description to the leaders that lack it. Return whether none does."""
        lacking: dict[str, list[ReportedReplica]] = defaultdict(list)
        for identifier in identifiers_of(table):
            for replica in self._view.leaders_of(identifier):
                if replica.is_unconfirmed or not replica.describes(table):
                    lacking[replica.node_id].append(replica)
        self.are_missing |= bool(lacking)
        for node_id in self._view.nodes if self._sending else ():
            if self._sending.get((table.identifier, node_id), table) is not table:
                del self._sending[table.identifier, node_id]
        for node_id, replicas in lacking.items():
            if (table.identifier, node_id) not in self._sending:
                self._sending[table.identifier, node_id] = table
                self._tasks.start(self._send(table, node_id, replicas))
        return not lacking

    async def _send(self, table: Table, node_id: str, replicas: list[ReportedReplica]) -> None:
        key = table.identifier, node_id
        try:
            for replica in replicas:
                if self._sending.get(key) is table:
                    epoch = replica.description_epoch
                    await self._actions.describe(replica.descriptor, table, epoch)
        except Exception:
            logger.exception("table %s could not be described to node %s", table.name, node_id)
        if self._sending.get(key) is table:
            del self._sending[key]

    def _served(self, table: Table) -> list[int]:
        """Return the identifiers of the table and its active indexes, which clients read.

        An index that was deleted after this description was made is left out, as its partitions go.
        """
        recorded = self._catalog.tables.get(table.name)
        kept = identifiers_of(recorded) if recorded and recorded.status != "DELETING" else ()
        active = (each.identifier for each in table.global_indexes if each.status == "ACTIVE")
        return [table.identifier, *(each for each in active if each in kept)]

    def _every_partition(
        self, identifier: int, holds: Callable[[ReportedReplica], bool] = lambda _: True
    ) -> bool:
        """Return whether leaders report the whole table or index, and `holds` is true of each."""
        return holds_everywhere(self._view.leaders_of(identifier), holds)
