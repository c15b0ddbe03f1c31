"""The read-only table operations: descriptions, lists, tags, settings and limits.

The tables come from the catalog (`lifecycle.py`) or, while the supervisor is unavailable, from what
a gateway knows (`own_reads.py`). Both use this code, so a table is described alike either way.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import orjson

from stator_core.errors import ResourceNotFoundException
from stator_core.model.tables import status as table_status
from stator_core.model.tables.arn import ResourceArn
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Table
from stator_core.requests.tables import (
    describe_table,
    limits_and_endpoints,
    list_tables,
    resource_policies,
    tags,
    time_to_live,
)
from stator_node.interfaces import Caller, Clock

TableOperation = Callable[[dict[str, Any], Caller], bytes]
READS = (
    "DescribeTable",
    "ListTables",
    "ListTagsOfResource",
    "GetResourcePolicy",
    "DescribeTimeToLive",
    "DescribeLimits",
    "DescribeEndpoints",
)


class TableReading:
    """Answers the operations of `READS`."""

    def __init__(
        self,
        tables: Callable[[], Mapping[str, Table]],
        statistics: Callable[[Table], TableStatistics],
        clock: Clock,
        account: str,
    ) -> None:
        """`tables` gives the current tables by name, and `statistics` the counts of one."""
        self._tables = tables
        self._statistics = statistics
        self._clock = clock
        self._account = account

    def operations(self) -> dict[str, TableOperation]:
        """Return the operations of `READS` by DynamoDB's names."""
        return {
            "DescribeTable": self.describe_table,
            "ListTables": self._list_tables,
            "ListTagsOfResource": self._list_tags_of_resource,
            "GetResourcePolicy": self._get_resource_policy,
            "DescribeTimeToLive": self._describe_time_to_live,
            "DescribeLimits": lambda _body, _caller: orjson.dumps(
                limits_and_endpoints.describe_limits()
            ),
            "DescribeEndpoints": lambda _body, caller: orjson.dumps(
                limits_and_endpoints.describe_endpoints(caller.endpoint)
            ),
        }

    def table(self, name: str) -> Table:
        """Return the table of this name. Raises ResourceNotFoundException."""
        found = self._tables().get(name)
        if found is None or found.is_witness:
            raise table_status.not_found(name)
        return found

    def tagged(self, resource: ResourceArn) -> Table:
        """Return the table of this ARN, whichever Region that names: all Regions are one.

        Raises AccessDeniedException for another account's, ResourceNotFoundException.
        """
        found = self._tables().get(resource.table_name)
        # A table keeps its ARN even if the server is restarted with another account.
        if found is None or not resource.text.startswith(found.arn):
            resource.check_owner(self._account)
        if found is None or found.is_witness:
            raise tags.resource_not_found(resource)
        return found

    def with_policy(self, resource: ResourceArn) -> Table:
        """Like `tagged`, but with the error that policy operations give for a missing table."""
        try:
            return self.tagged(resource)
        except ResourceNotFoundException:
            raise table_status.not_found(resource.table_name) from None

    def describe_table(self, body: dict[str, Any], _caller: Caller) -> bytes:
        """DescribeTable, of the table as it is at this moment."""
        request = describe_table.parse(body)
        table = self.table(request.table_name)
        return orjson.dumps(request.answer(table, self._statistics(table), self._clock.now()))

    def _list_tables(self, body: dict[str, Any], _caller: Caller) -> bytes:
        shown = {name: each for name, each in self._tables().items() if not each.is_witness}
        return orjson.dumps(list_tables.parse(body).answer(shown))

    def _list_tags_of_resource(self, body: dict[str, Any], _caller: Caller) -> bytes:
        request = tags.parse_list_tags_of_resource(body)
        return orjson.dumps(request.answer(self.tagged(request.resource)))

    def _get_resource_policy(self, body: dict[str, Any], _caller: Caller) -> bytes:
        request = resource_policies.parse_get(body)
        return orjson.dumps(request.get(self.with_policy(request.resource)))

    def _describe_time_to_live(self, body: dict[str, Any], _caller: Caller) -> bytes:
        request = time_to_live.parse_describe_time_to_live(body)
        return orjson.dumps(request.answer(self.table(request.table_name)))
