"""Answers a check's requests in one process, where a table and its indexes share one store."""

from __future__ import annotations

from collections.abc import Sequence

from stator_core.engine.partitions.state import FeedCursor, place_key
from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.json_types import Members
from stator_core.model.feeds.index_entries import IndexEntry
from stator_core.model.keys.key_format import HASH_SPACE, identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, STORAGE_FAILED, for_client
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.checks.calls import Calls, Verb
from stator_node.features.checks.steps import Steps


class LocalCalls(Calls):
    feeds_indexes = False

    def __init__(self, catalog: Catalog, executor: ItemExecutor, streams: LocalStreams) -> None:
        self._parts = catalog, executor, streams

    def partition_of(self, key: bytes) -> object:
        return None

    async def send(self, table: Table, keys: Sequence[bytes], verb: Verb, body: Members) -> Members:
        try:
            return await Steps(_WholeTable(table, *self._parts), self).answer(verb, body)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None


class _WholeTable:
    """The `steps.Partition` of one process."""

    def __init__(
        self, table: Table, catalog: Catalog, executor: ItemExecutor, streams: LocalStreams
    ) -> None:
        self.executor = executor
        self.partition_id = table.identifier
        self._name = table.name
        self._catalog = catalog
        self._streams = streams

    def table(self) -> Table:
        table = self._catalog.tables.get(self._name)
        if table is None or table.identifier != self.partition_id or not table.is_served:
            raise ServiceUnavailable(f"Table {self._name} is not served")
        return table

    def bounds(self, key: bytes) -> tuple[bytes, bytes]:
        if self.executor.commit.failed is not None:
            raise InternalServerError(STORAGE_FAILED)
        identifier = identifier_of(key)
        return place_key(identifier, 0), place_key(identifier, HASH_SPACE)

    def cursor(self, consumer: str) -> FeedCursor | None:
        feed = self._streams.feeds.get(self.partition_id)
        return None if feed is None else feed.cursor(consumer)

    async def deliver(self, written: list[IndexEntry]) -> None:
        assert not written, "no index follows the feed here"
