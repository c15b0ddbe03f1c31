"""The two clients: the generated methods and the codec, on top of the connection."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from stator_node.client import types
from stator_node.client.batch_writer import BatchWriter, BlockingBatchWriter
from stator_node.client.codec import answer_of, request_of
from stator_node.client.generated.operations import AsyncOperations, BlockingOperations
from stator_node.client.sending import AsyncBase, BlockingBase
from stator_node.client.table import BlockingTable, Table


class Client(AsyncOperations, AsyncBase):
    """A connection to Stator. Its methods are DynamoDB's operations, with members as keywords.

    Any number of tasks may share it. `async with` closes it.

    Every method takes `timeout_seconds`, which replaces the client's for that call. It can raise:

    - a subclass of `stator_core.errors.DynamoDBError`, with DynamoDB's name for the error. It is
      ServiceUnavailable if the server cannot be reached, also because of a wrong `tls`.
    - OutcomeUnknown, one of those, if a write may have happened and cannot be sent again safely.
    - TimeoutError, when the time is up. A write may have happened all the same.
    - NotInContract, a ValueError, for an unknown member or a value of a wrong form. Nothing has
      been sent then.
    """

    async def call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> dict[str, Any]:
        """Call an operation by DynamoDB's name, such as "PutItem". All other methods use this."""
        checked, request = request_of(name, members)
        return answer_of(name, await self._send(name, checked, request, timeout_seconds))

    def table(self, name: str) -> Table:
        """Return an object for the items of a table, with plain Python values. It sends nothing."""
        return Table(self.call, name)

    def batch_writer(
        self, table_name: str, *, key_names: Sequence[str] | None = None
    ) -> BatchWriter[types.ItemInput]:
        """Return a writer for `async with`. Without `key_names` it asks DescribeTable for them."""
        return BatchWriter(self.call, table_name, key_names, is_plain=False)


class BlockingClient(BlockingOperations, BlockingBase):
    """The same as `Client`, for code without `await`.

    Any number of threads may share it. `with` closes it.
    """

    def call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> dict[str, Any]:
        """Call an operation by DynamoDB's name, such as "PutItem". All other methods use this."""
        checked, request = request_of(name, members)
        return answer_of(name, self._send(name, checked, request, timeout_seconds))

    def table(self, name: str) -> BlockingTable:
        """Return an object for the items of a table, with plain Python values. It sends nothing."""
        return BlockingTable(self.call, name)

    def batch_writer(
        self, table_name: str, *, key_names: Sequence[str] | None = None
    ) -> BlockingBatchWriter[types.ItemInput]:
        """Return a writer for `with`. Without `key_names` it asks DescribeTable for them."""
        return BlockingBatchWriter(self.call, table_name, key_names, is_plain=False)
