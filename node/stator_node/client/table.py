"""The table objects of the two clients. `table_plans.py` has what their methods do."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from typing import Unpack

from stator_node.client import plans
from stator_node.client.batch_writer import BatchWriter, BlockingBatchWriter
from stator_node.client.plans import AsyncCall, BlockingCall
from stator_node.client.table_plans import (
    GetOptions,
    Plain,
    PlainInput,
    QueryOptions,
    ScanOptions,
    TablePlans,
    WriteOptions,
)


class Table:
    """One table, with plain Python values for items, keys and expressions' values.

    A number is read as an int if it is whole, and else as a Decimal. Expressions are DynamoDB's.
    """

    def __init__(self, call: AsyncCall, name: str) -> None:
        self.name = name
        self._call = call
        self._plans = TablePlans(name)

    async def get(self, key: PlainInput, **options: Unpack[GetOptions]) -> Plain | None:
        """Return the item with this key, or None. Only a `consistent` read has every write."""
        return await plans.run(self._call, self._plans.get_item(key, options))

    async def put(self, item: PlainInput, **options: Unpack[WriteOptions]) -> Plain:
        """Create or replace an item. The result is empty, or what `returns` asks for."""
        return await plans.run(self._call, self._plans.put_item(item, options))

    async def update(
        self, key: PlainInput, expression: str, **options: Unpack[WriteOptions]
    ) -> Plain:
        """Change or create an item. The result is empty, or what `returns` asks for."""
        return await plans.run(self._call, self._plans.update_item(key, expression, options))

    async def delete(self, key: PlainInput, **options: Unpack[WriteOptions]) -> Plain:
        """Delete an item if there is one. The result is empty, or what `returns` asks for."""
        return await plans.run(self._call, self._plans.delete_item(key, options))

    def query(self, key_condition: str, **options: Unpack[QueryOptions]) -> AsyncIterator[Plain]:
        """Yield the items of a partition key in the sort key's order, from all pages."""
        return plans.follow(self._call, self._plans.query(key_condition, options))

    def scan(self, **options: Unpack[ScanOptions]) -> AsyncIterator[Plain]:
        """Yield the items of the table or of an index, from all pages."""
        return plans.follow(self._call, self._plans.scan(options))

    async def batch_get(
        self, keys: Iterable[PlainInput], **options: Unpack[GetOptions]
    ) -> list[Plain]:
        """Return the items that exist of any number of keys, each once and in no certain order."""
        return await plans.run(self._call, self._plans.batch_get(keys, options))

    def batch_writer(self, *, key_names: Sequence[str] | None = None) -> BatchWriter[PlainInput]:
        """Return a writer for `async with`. Without `key_names` it asks DescribeTable for them."""
        return BatchWriter(self._call, self.name, key_names, is_plain=True)


class BlockingTable:
    """One table, with plain Python values for items, keys and expressions' values.

    A number is read as an int if it is whole, and else as a Decimal. Expressions are DynamoDB's.
    """

    def __init__(self, call: BlockingCall, name: str) -> None:
        self.name = name
        self._call = call
        self._plans = TablePlans(name)

    def get(self, key: PlainInput, **options: Unpack[GetOptions]) -> Plain | None:
        """Return the item with this key, or None. Only a `consistent` read has every write."""
        return plans.run_blocking(self._call, self._plans.get_item(key, options))

    def put(self, item: PlainInput, **options: Unpack[WriteOptions]) -> Plain:
        """Create or replace an item. The result is empty, or what `returns` asks for."""
        return plans.run_blocking(self._call, self._plans.put_item(item, options))

    def update(self, key: PlainInput, expression: str, **options: Unpack[WriteOptions]) -> Plain:
        """Change or create an item. The result is empty, or what `returns` asks for."""
        return plans.run_blocking(self._call, self._plans.update_item(key, expression, options))

    def delete(self, key: PlainInput, **options: Unpack[WriteOptions]) -> Plain:
        """Delete an item if there is one. The result is empty, or what `returns` asks for."""
        return plans.run_blocking(self._call, self._plans.delete_item(key, options))

    def query(self, key_condition: str, **options: Unpack[QueryOptions]) -> Iterator[Plain]:
        """Yield the items of a partition key in the sort key's order, from all pages."""
        return plans.follow_blocking(self._call, self._plans.query(key_condition, options))

    def scan(self, **options: Unpack[ScanOptions]) -> Iterator[Plain]:
        """Yield the items of the table or of an index, from all pages."""
        return plans.follow_blocking(self._call, self._plans.scan(options))

    def batch_get(self, keys: Iterable[PlainInput], **options: Unpack[GetOptions]) -> list[Plain]:
        """Return the items that exist of any number of keys, each once and in no certain order."""
        return plans.run_blocking(self._call, self._plans.batch_get(keys, options))

    def batch_writer(
        self, *, key_names: Sequence[str] | None = None
    ) -> BlockingBatchWriter[PlainInput]:
        """Return a writer for `with`. Without `key_names` it asks DescribeTable for them."""
        return BlockingBatchWriter(self._call, self.name, key_names, is_plain=True)
