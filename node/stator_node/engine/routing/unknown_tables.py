"""A gateway's stage that holds a request for an unknown table until the pods were polled again.

A gateway that was cut off or frozen, however briefly, may have missed a new table, index or stream.
And any gateway may be asked for a new shard that another has heard of first. The stage stands
before the authorization, so that the policy of a table which the poll finds applies at once.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from stator_core.json_types import Body
from stator_core.model.feeds.stream_shards import partition_of
from stator_core.requests.references.members import OF_ONE_TABLE
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.operations.request_tables import iterator_of, tables_of
from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending, after

_WITH_INDEX: Final = frozenset(("Query", "Scan", "SearchVectors"))
_OF_ONE_ITEM: Final = OF_ONE_TABLE - _WITH_INDEX
_OF_STREAMS: Final = frozenset(("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"))


class UnknownTables:
    """An `interfaces.Executor`."""

    def __init__(
        self,
        view: ClusterView,
        poll: Callable[[], Pending[None]],
        other_regions: frozenset[str],
        inner: Executor,
    ) -> None:
        """A request for one of `other_regions` is forwarded, so it needs no table here."""
        self.operations = inner.operations
        self._execute = inner.execute
        self._view = view
        self._poll = poll
        self._other_regions = other_regions

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        if operation in _OF_ONE_ITEM:
            is_unknown = self._lacks_table(body.get("TableName"))
        elif operation in _WITH_INDEX:
            is_unknown = self._lacks_table(body.get("TableName"), body.get("IndexName"))
        elif operation in _OF_STREAMS:
            is_unknown = self._may_lack_for_reader(operation, body)
        else:
            is_unknown = any(self._lacks_table(it) for it in tables_of(operation, body) if it)
        if is_unknown and caller.region not in self._other_regions:
            return after(self._poll(), partial(self._execute, operation, body, caller))
        return self._execute(operation, body, caller)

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

    def _may_lack_for_reader(self, operation: str, body: Body) -> bool:
        """Nothing in the view shows that a table's streams or a shard's children are all known."""
        if operation == "ListStreams":
            return "TableName" in body
        if operation == "DescribeStream":
            return "ShardFilter" in body or self._lacks_stream(body.get("StreamArn"))
        arn, shard_id = body.get("StreamArn"), body.get("ShardId")
        if operation == "GetRecords" and (iterator := iterator_of(body)) is not None:
            arn, shard_id = iterator.stream_arn, iterator.shard_id
        table_arn = arn.rpartition("/stream/")[0] if isinstance(arn, str) else None
        try:
            feed = self._view.feeds.get(partition_of(str(shard_id)))
        except ValueError:
            return self._lacks_table(table_arn)
        if feed is None or all(each.shard_id != shard_id for each in feed.shards):
            return True
        # A stream outlives its table, and keeps its ARN if that is undeleted under another name.
        return feed.table.identifier not in self._view.deleted and self._lacks_table(
            feed.table.name
        )

    def _lacks_stream(self, arn: Any) -> bool:
        if not isinstance(arn, str):
            return False
        table_arn, _, label = arn.rpartition("/stream/")
        table = self._view.tables.get(table_arn.rpartition("/")[2])
        if table is not None and table.latest_stream_label == label:
            return False
        deleted = self._view.deleted.values()
        return all(it.arn != table_arn or it.latest_stream_label != label for it in deleted)
