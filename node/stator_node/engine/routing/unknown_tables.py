"""A gateway's stage that holds a request for an unknown table until the catalog was read again.

A gateway that was cut off or frozen, however briefly, may have missed a new table, index or stream.
And any gateway may be asked for a new shard that another has heard of first, so the pods are polled
for those. The stage stands before the authorization, so that the policy of a table which the read
finds applies at once. See docs/design/catalog.md.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from stator_core.errors import ServiceUnavailable
from stator_core.json_types import Body
from stator_core.model.feeds.stream_shards import partition_of
from stator_core.model.tables.former import has_had_arn
from stator_core.requests.references.members import OF_ONE_TABLE
from stator_node.engine.cluster_client.fresh_polls import FreshPolls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.operations.request_tables import index_of_statement, iterator_of, tables_of
from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending, Tasks, after

_WITH_INDEX: Final = frozenset(("Query", "Scan", "SearchVectors"))
_OF_ONE_ITEM: Final = OF_ONE_TABLE - _WITH_INDEX
_OF_STREAMS: Final = frozenset(("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"))


class UnknownTables:
    """An `interfaces.Executor`."""

    def __init__(
        self,
        view: ClusterView,
        read_catalog: Callable[[], Pending[None]],
        other_regions: frozenset[str],
        turned_away: Callable[[str, Body, BaseException, Caller], None],
        inner: Executor,
    ) -> None:
        """A request for one of `other_regions` is forwarded, so it needs no table here."""
        self.operations = inner.operations
        self._execute = inner.execute
        self._view = view
        self._read_catalog = read_catalog
        self._polls = FreshPolls(view)
        self._other_regions = other_regions
        self._turned_away = turned_away
        self._tasks = Tasks()

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        if operation in _OF_ONE_ITEM:
            is_unknown = self._lacks_table(body.get("TableName"))
        elif operation in _OF_STREAMS:
            is_unknown = self._may_lack_shards(operation, body)
        else:
            is_unknown = self._lacks(operation, body)
        if is_unknown and caller.region not in self._other_regions:
            looked_up = self._tasks.start(self._look_up(operation, body, caller))
            return after(looked_up, partial(self._execute, operation, body, caller))
        return self._execute(operation, body, caller)

    async def _look_up(self, operation: str, body: Body, caller: Caller) -> None:
        """Return once the request can be served or denied. Raises ServiceUnavailable."""
        if operation in _OF_STREAMS:
            await self._polls.next()
            if not self._lacks(operation, body):
                return
        try:
            await self._read_catalog()
        except ServiceUnavailable as error:
            if self._lacks(operation, body):  # A pod may have reported it meanwhile.
                self._turned_away(operation, body, error, caller)
                raise

    def _lacks(self, operation: str, body: Body) -> bool:
        """Return whether the view lacks a table, an index or a stream that the request names."""
        if operation in _WITH_INDEX:
            return self._lacks_table(body.get("TableName"), body.get("IndexName"))
        if operation == "ListStreams":
            return self._lacks_table(body.get("TableName"))
        if operation in _OF_STREAMS:
            return self._lacks_stream(_addressed(operation, body)[0])
        is_statement = operation == "ExecuteStatement"
        index_name = index_of_statement(body.get("Statement")) if is_statement else ""
        for name in tables_of(operation, body):
            if name and self._lacks_table(name, index_name or None):
                return True
        return False

    def _lacks_table(self, name: Any, index_name: Any = None) -> bool:
        if not isinstance(name, str):
            return False
        table = self._view.tables.get(name)
        if table is None:
            table = self._view.tables.get(name.rpartition("/")[2])
        if table is None or not table.is_served:
            return True
        if index_name is None:
            return False
        index = table.index(str(index_name))
        return index is None or index.status in ("CREATING", "DELETING")

    def _may_lack_shards(self, operation: str, body: Body) -> bool:
        """Nothing in the view shows that a table's streams or a shard's children are all known."""
        if operation == "ListStreams":
            return "TableName" in body
        arn, shard_id = _addressed(operation, body)
        if operation == "DescribeStream":
            return "ShardFilter" in body or self._lacks_stream(arn)
        try:
            feed = self._view.feeds.get(partition_of(str(shard_id)))
        except ValueError:
            return self._lacks_stream(arn)
        return feed is None or all(shard.shard_id != shard_id for shard in feed.shards)

    def _lacks_stream(self, arn: Any) -> bool:
        """A stream outlives its table, and keeps its ARN if that is undeleted by another name."""
        if not isinstance(arn, str):
            return False
        table_arn, _, label = arn.rpartition("/stream/")
        table = self._view.tables.get(table_arn.rpartition("/")[2])
        if table is not None and table.latest_stream_label == label:
            return False
        feeds = [it for it in self._view.feeds.values() if has_had_arn(it.table, table_arn)]
        return all(shard.label != label for feed in feeds for shard in feed.shards)


def _addressed(operation: str, body: Body) -> tuple[Any, Any]:
    """Return what a request gives as its stream's ARN and its shard's id."""
    if operation == "GetRecords" and (iterator := iterator_of(body)) is not None:
        return iterator.stream_arn, iterator.shard_id
    return body.get("StreamArn"), body.get("ShardId")
