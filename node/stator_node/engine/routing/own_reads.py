"""Answers the reads of tables' descriptions at a gateway, while no supervisor does.

Invariants: only a confirmed read of the catalog says that a table does not exist; without one, a
table is shown only in a state that its record cannot contradict.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress

from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_core.json_types import Body
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.revisions import may_be_shown
from stator_core.model.tables.table import Table
from stator_core.requests.tables import describe_table
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.tables.describing import TableReading
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending


class OwnReads:
    def __init__(
        self,
        view: ClusterView,
        read_catalog: Callable[[], Pending[None]],
        statistics: Callable[[Table], TableStatistics],
        clock: Clock,
        account: str,
    ) -> None:
        self._view = view
        self._read_catalog = read_catalog
        self._recorded = TableReading(self._records, statistics, clock, account)
        self._known = TableReading(lambda: view.tables, statistics, clock, account)

    async def answer(self, name: str, body: Body, caller: Caller) -> bytes | None:
        """Answer an operation of `describing.READS`, or return None. Raises DynamoDBError."""
        if name == "DescribeTable":
            await self._view.poll()  # A gateway gets the counts of items only when it asks.
        try:
            await self._read_catalog()
        except ServiceUnavailable:
            with suppress(ResourceNotFoundException):
                if self._is_known(name, body):
                    return self._known.operations()[name](body, caller)
            return None
        return self._recorded.operations()[name](body, caller)

    def _is_known(self, name: str, body: Body) -> bool:
        if name == "DescribeTable":
            return may_be_shown(self._known.table(describe_table.parse(body).table_name))
        return name != "ListTables" or self._view.catalog is not None

    def _records(self) -> Mapping[str, Table]:
        assert self._view.catalog is not None
        return self._view.catalog.tables
