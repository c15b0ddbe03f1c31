"""The client's methods, one for each operation, and the loop that signs and retries a call."""

from __future__ import annotations

import asyncio
import os
import random
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from types import TracebackType
from typing import Any, Self, Unpack, cast

import grpc
import grpc.aio

from stator_core import errors
from stator_core.errors import DynamoDBError
from stator_core.json_types import Members
from stator_core.limits import REQUEST_BYTES_MAX
from stator_node.api.access_keys import AccessKey
from stator_node.api.grpc import errors as grpc_errors
from stator_node.api.grpc import signature as grpc_signature
from stator_node.api.grpc.contract import OPERATIONS, Operation
from stator_node.api.grpc.convert import PYTHON
from stator_node.api.invocations import INVOCATION_ID
from stator_node.client import types
from stator_node.client.channel import exception_of, open_channel
from stator_node.client.retries import WITH_TOKEN, RetryPolicy, is_repeatable, may_repeat

Metadata = tuple[tuple[str, str], ...]


class Client:
    """A connection to Stator. Its methods are DynamoDB's operations, with members as keywords.

    Create it inside the running event loop, and use it only there. `async with` closes it.

    Every method takes `timeout_seconds`, which replaces the client's for that call. It can raise:

    - a subclass of `stator_core.errors.DynamoDBError`, with DynamoDB's name for the error. It is
      ServiceUnavailable if the server cannot be reached, also because of a wrong `tls`.
    - TimeoutError, when the time is up. A write may have happened all the same.
    - NotInContract, a ValueError, for an unknown member or a value of a wrong form. Nothing has
      been sent then.
    """

    def __init__(
        self,
        target: str,
        access_key_id: str | None = None,
        secret_access_key: str | None = None,
        *,
        session_token: str | None = None,
        tls: bool | grpc.ChannelCredentials = True,
        timeout_seconds: float = 30.0,
        retry: RetryPolicy | None = None,
        chance: Callable[[], float] = random.random,
        pause: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        """Prepare the connection, which is opened by the first call.

        Args:
            target: The gRPC port's address, as `host:port`.
            access_key_id: The access key that signs calls. Without one they are unsigned, which
                only a server without access keys accepts.
            secret_access_key: That key's secret.
            session_token: The token that comes with a temporary key.
            tls: True trusts gRPC's default authorities, and False sends plain text. For an
                authority of your own, pass `grpc.ssl_channel_credentials(pem)`.
            timeout_seconds: The time for a whole call, with its retries.
            retry: How often and how soon a failed call is retried.
            chance: The source of the pauses' randomness, for tests.
            pause: The function that waits between two attempts, for tests.
        """
        if (access_key_id is None) != (secret_access_key is None):
            raise ValueError("access_key_id and secret_access_key come together")
        self._key: AccessKey | None = None
        if access_key_id is not None and secret_access_key is not None:
            if not f"{access_key_id}{session_token or ''}".isascii():
                raise ValueError("an access key and a session token are ASCII: they are metadata")
            self._key = AccessKey(access_key_id, secret_access_key, session_token)
        self._timeout_seconds = timeout_seconds
        self._retry = retry or RetryPolicy()
        self._chance = chance
        self._pause = pause
        self._target = target
        self._has_tls = tls is not False
        self._channel = open_channel(target, tls)
        # Bytes in, bytes out: the signature is over exactly what travels.
        self._calls = {
            name: self._channel.unary_unary(operation.method)
            for name, operation in OPERATIONS.items()
        }

    async def close(self) -> None:
        """Cancel the calls that are under way, and close the connection."""
        await self._channel.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.close()

    # -------------------------------------------------------------------------------------- items

    async def put_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.PutItemRequest]
    ) -> types.PutItemResponse:
        """Create an item, or replace the whole item that has its key.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.PutItemResponse, await self.call("PutItem", members, timeout_seconds))

    async def get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetItemRequest]
    ) -> types.GetItemResponse:
        """Read one item by its key. The answer has no `Item` if there is none.

        The read may miss a recent write, unless `ConsistentRead` is true.
        """
        return cast(types.GetItemResponse, await self.call("GetItem", members, timeout_seconds))

    async def update_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateItemRequest]
    ) -> types.UpdateItemResponse:
        """Change an item's attributes by `UpdateExpression`, or create the item.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(
            types.UpdateItemResponse, await self.call("UpdateItem", members, timeout_seconds)
        )

    async def delete_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteItemRequest]
    ) -> types.DeleteItemResponse:
        """Delete one item by its key. It is no error if there is none.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(
            types.DeleteItemResponse, await self.call("DeleteItem", members, timeout_seconds)
        )

    async def query(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> types.QueryResponse:
        """Read one page, of up to 1 MB, of a partition key's items in the sort key's order.

        More may follow if the answer has `LastEvaluatedKey`. `query_pages` reads all pages.
        """
        return cast(types.QueryResponse, await self.call("Query", members, timeout_seconds))

    async def scan(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> types.ScanResponse:
        """Read one page, of up to 1 MB, of a whole table or index.

        More may follow if the answer has `LastEvaluatedKey`. `scan_pages` reads all pages.
        """
        return cast(types.ScanResponse, await self.call("Scan", members, timeout_seconds))

    async def search_vectors(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.SearchVectorsRequest]
    ) -> types.SearchVectorsResponse:
        """Find the `TopK` items of a vector index that are nearest to `SearchVector`."""
        return cast(
            types.SearchVectorsResponse, await self.call("SearchVectors", members, timeout_seconds)
        )

    async def batch_get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchGetItemRequest]
    ) -> types.BatchGetItemResponse:
        """Read up to 100 items by their keys, from one table or several.

        Pass the answer's `UnprocessedKeys` as `RequestItems` again, until it is empty.
        """
        return cast(
            types.BatchGetItemResponse, await self.call("BatchGetItem", members, timeout_seconds)
        )

    async def batch_write_item(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.BatchWriteItemRequest],
    ) -> types.BatchWriteItemResponse:
        """Put and delete up to 25 items, each of which succeeds or fails by itself.

        Pass the answer's `UnprocessedItems` as `RequestItems` again, until it is empty.
        """
        return cast(
            types.BatchWriteItemResponse,
            await self.call("BatchWriteItem", members, timeout_seconds),
        )

    def query_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> AsyncIterator[types.QueryResponse]:
        """Yield every page of a query, for `async for`. The timeout applies to each page."""
        return self._pages("Query", members, timeout_seconds)

    def scan_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> AsyncIterator[types.ScanResponse]:
        """Yield every page of a scan, for `async for`. The timeout applies to each page."""
        return self._pages("Scan", members, timeout_seconds)

    # ------------------------------------------------------------------- transactions and PartiQL

    async def transact_write_items(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.TransactWriteItemsRequest],
    ) -> types.TransactWriteItemsResponse:
        """Apply up to 100 writes and condition checks, either all of them or none.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        TransactionCanceledException says for each action why it failed.
        """
        return cast(
            types.TransactWriteItemsResponse,
            await self.call("TransactWriteItems", members, timeout_seconds),
        )

    async def transact_get_items(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.TransactGetItemsRequest],
    ) -> types.TransactGetItemsResponse:
        """Read up to 100 items as they were at one moment."""
        return cast(
            types.TransactGetItemsResponse,
            await self.call("TransactGetItems", members, timeout_seconds),
        )

    async def execute_statement(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.ExecuteStatementRequest],
    ) -> types.ExecuteStatementResponse:
        """Run one PartiQL statement. `Parameters` has a value for each `?` in it.

        A SELECT returns one page. `execute_statement_pages` reads all pages.
        """
        return cast(
            types.ExecuteStatementResponse,
            await self.call("ExecuteStatement", members, timeout_seconds),
        )

    async def batch_execute_statement(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.BatchExecuteStatementRequest],
    ) -> types.BatchExecuteStatementResponse:
        """Run up to 25 PartiQL statements, which must be all reads or all writes.

        A statement that fails raises nothing: its entry in `Responses` has an `Error`.
        """
        return cast(
            types.BatchExecuteStatementResponse,
            await self.call("BatchExecuteStatement", members, timeout_seconds),
        )

    async def execute_transaction(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.ExecuteTransactionRequest],
    ) -> types.ExecuteTransactionResponse:
        """Run up to 100 PartiQL statements, all reads or all writes, as one transaction.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        """
        return cast(
            types.ExecuteTransactionResponse,
            await self.call("ExecuteTransaction", members, timeout_seconds),
        )

    def execute_statement_pages(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.ExecuteStatementRequest],
    ) -> AsyncIterator[types.ExecuteStatementResponse]:
        """Yield every page of a SELECT, for `async for`. The timeout applies to each page."""
        return self._pages("ExecuteStatement", members, timeout_seconds, "NextToken", "NextToken")

    # ------------------------------------------------------------------------------------- tables

    async def create_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateTableRequest]
    ) -> types.CreateTableResponse:
        """Begin to create a table. It takes requests once `describe_table` shows it ACTIVE."""
        return cast(
            types.CreateTableResponse, await self.call("CreateTable", members, timeout_seconds)
        )

    async def describe_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTableRequest]
    ) -> types.DescribeTableResponse:
        """Return a table's status, keys, indexes and settings."""
        return cast(
            types.DescribeTableResponse, await self.call("DescribeTable", members, timeout_seconds)
        )

    async def list_tables(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTablesRequest]
    ) -> types.ListTablesResponse:
        """Return up to 100 table names. More follow after `LastEvaluatedTableName`."""
        return cast(
            types.ListTablesResponse, await self.call("ListTables", members, timeout_seconds)
        )

    async def update_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTableRequest]
    ) -> types.UpdateTableResponse:
        """Begin to change a table's capacity, indexes, stream or other settings."""
        return cast(
            types.UpdateTableResponse, await self.call("UpdateTable", members, timeout_seconds)
        )

    async def delete_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteTableRequest]
    ) -> types.DeleteTableResponse:
        """Begin to delete a table with all its items."""
        return cast(
            types.DeleteTableResponse, await self.call("DeleteTable", members, timeout_seconds)
        )

    # ------------------------------------------------------------------ tags, limits, time to live

    async def tag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TagResourceRequest]
    ) -> types.TagResourceResponse:
        """Add tags to the resource of an ARN, or replace the values of those that it has."""
        return cast(
            types.TagResourceResponse, await self.call("TagResource", members, timeout_seconds)
        )

    async def untag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UntagResourceRequest]
    ) -> types.UntagResourceResponse:
        """Remove the tags with these keys from the resource of an ARN."""
        return cast(
            types.UntagResourceResponse, await self.call("UntagResource", members, timeout_seconds)
        )

    async def list_tags_of_resource(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.ListTagsOfResourceRequest],
    ) -> types.ListTagsOfResourceResponse:
        """Return the tags of the resource of an ARN."""
        return cast(
            types.ListTagsOfResourceResponse,
            await self.call("ListTagsOfResource", members, timeout_seconds),
        )

    async def describe_limits(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeLimitsResponse:
        """Return the most capacity units that the account and one table may have."""
        return cast(
            types.DescribeLimitsResponse, await self.call("DescribeLimits", {}, timeout_seconds)
        )

    async def describe_endpoints(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeEndpointsResponse:
        """Return the address that AWS's SDKs get when they discover endpoints."""
        return cast(
            types.DescribeEndpointsResponse,
            await self.call("DescribeEndpoints", {}, timeout_seconds),
        )

    async def update_time_to_live(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.UpdateTimeToLiveRequest],
    ) -> types.UpdateTimeToLiveResponse:
        """Switch the expiry of a table's items on or off, and name the attribute of the time."""
        return cast(
            types.UpdateTimeToLiveResponse,
            await self.call("UpdateTimeToLive", members, timeout_seconds),
        )

    async def describe_time_to_live(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.DescribeTimeToLiveRequest],
    ) -> types.DescribeTimeToLiveResponse:
        """Return whether a table's items expire, and by which attribute."""
        return cast(
            types.DescribeTimeToLiveResponse,
            await self.call("DescribeTimeToLive", members, timeout_seconds),
        )

    async def list_streams(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListStreamsRequest]
    ) -> types.ListStreamsResponse:
        """Return the streams of one table or of all, with those disabled in the last day."""
        return cast(
            types.ListStreamsResponse, await self.call("ListStreams", members, timeout_seconds)
        )

    async def describe_stream(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.DescribeStreamRequest],
    ) -> types.DescribeStreamResponse:
        """Return a stream's status and shards. Read a parent shard to its end before a child."""
        return cast(
            types.DescribeStreamResponse,
            await self.call("DescribeStream", members, timeout_seconds),
        )

    async def get_shard_iterator(
        self,
        *,
        timeout_seconds: float | None = None,
        **members: Unpack[types.GetShardIteratorRequest],
    ) -> types.GetShardIteratorResponse:
        """Return a position in a shard, from which `get_records` reads."""
        return cast(
            types.GetShardIteratorResponse,
            await self.call("GetShardIterator", members, timeout_seconds),
        )

    async def get_records(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetRecordsRequest]
    ) -> types.GetRecordsResponse:
        """Read a shard's next records. The shard has ended if `NextShardIterator` is absent."""
        return cast(
            types.GetRecordsResponse, await self.call("GetRecords", members, timeout_seconds)
        )

    # --------------------------------------------------------------------------- what they all do

    async def call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> Members:
        """Call an operation by DynamoDB's name, such as "PutItem", without checked types.

        The call is retried within its timeout if that is safe. All other methods use this one.
        """
        operation = OPERATIONS[name]
        if name in WITH_TOKEN and members.get("ClientRequestToken") is None:
            members = {**members, "ClientRequestToken": str(uuid.uuid4())}
        request = _serialize(operation, members)
        if timeout_seconds is None:
            timeout_seconds = self._timeout_seconds
        deadline = time.monotonic() + timeout_seconds
        metadata = _metadata(operation, members)
        failures = 0
        while True:
            try:
                answer = await self._attempt(
                    operation, request, metadata, deadline - time.monotonic()
                )
                return _deserialize(operation, answer, members)
            except DynamoDBError as error:
                failures += 1
                if failures >= (self._retry.attempts_max or 5) or not may_repeat(
                    error, operation, members
                ):
                    raise
                seconds = self._retry.pause_seconds(failures, self._chance())
                if time.monotonic() + seconds >= deadline:
                    raise  # The error says more than a TimeoutError would.
            await self._pause(seconds)

    async def _attempt(
        self, operation: Operation, request: bytes, metadata: Metadata, seconds: float
    ) -> bytes:
        if seconds <= 0:
            raise TimeoutError("no time left to ask")  # gRPC would ask all the same.
        if self._key is not None:
            # Signed again each time: a signature has a date.
            metadata += grpc_signature.sign(self._key, operation.method, request, time.time())
        try:
            answer: bytes = await self._calls[operation.name](
                request, timeout=seconds, metadata=metadata
            )
            return answer
        except grpc.aio.AioRpcError as error:
            raise exception_of(error, self._target, has_tls=self._has_tls) from error

    async def _pages(
        self,
        name: str,
        members: Mapping[str, Any],
        timeout_seconds: float | None,
        end: str = "LastEvaluatedKey",
        start: str = "ExclusiveStartKey",
    ) -> AsyncIterator[Any]:
        while True:
            page = await self.call(name, members, timeout_seconds)
            yield page
            last = page.get(end)
            if last is None:
                return
            members = {**members, start: last}


def _metadata(operation: Operation, members: Mapping[str, Any]) -> Metadata:
    """Return what all attempts of one call carry."""
    room = (grpc_errors.ERROR_BYTES_MAX, str(grpc_errors.DETAIL_BYTES_CEILING))
    if operation.name in ("PutItem", "DeleteItem") and is_repeatable(operation, members):
        return room, (INVOCATION_ID, os.urandom(16).hex())
    return (room,)


def _serialize(operation: Operation, members: Mapping[str, Any]) -> bytes:
    message = operation.request()
    PYTHON.into_message(message, members)
    request: bytes = message.SerializeToString()
    if len(request) > REQUEST_BYTES_MAX:
        raise errors.RequestEntityTooLargeException(
            f"{operation.name}: {len(request)} bytes, over {REQUEST_BYTES_MAX}"
        )
    return request


def _deserialize(operation: Operation, answer: bytes, members: Mapping[str, Any]) -> Members:
    result = PYTHON.from_message(operation.response.FromString(answer))
    if members.get("Select") == "COUNT":
        result.pop("Items", None)  # DynamoDB leaves them out; the contract knows only empty.
    return result
