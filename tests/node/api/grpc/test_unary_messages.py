"""Requests of too many values are refused unparsed, and long messages give way to others."""

from __future__ import annotations

import asyncio

import grpc
import grpc.aio
import orjson
import pytest

from stator_core.errors import RequestEntityTooLargeException
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.unary_messages import UnaryMessages
from support.api.small_table import TABLE, SmallTable, running_endpoint
from support.api.unary_json import serialized

VALUES_MAX = 100


def listed(count: int) -> data_pb2.PutItemRequest:
    """An item with a key, and a list of so many numbers."""
    values = [data_pb2.AttributeValue(n="0")] * count
    attributes = {
        "pk": data_pb2.AttributeValue(s="a"),
        "data": data_pb2.AttributeValue(l=data_pb2.AttributeList(values=values)),
    }
    item = data_pb2.AttributeMap(attributes=attributes)
    return data_pb2.PutItemRequest(table_name=TABLE, item=item)


def test_a_request_of_too_many_values_is_refused_and_the_next_one_is_not() -> None:
    table = SmallTable()

    async def run() -> None:
        limits = GrpcLimits(values_max=VALUES_MAX)
        async with (
            running_endpoint(table, None, limits) as (_, address),
            grpc.aio.insecure_channel(address) as channel,
        ):
            put = channel.unary_unary(
                OPERATIONS["PutItem"].method,
                request_serializer=data_pb2.PutItemRequest.SerializeToString,
                response_deserializer=data_pb2.PutItemResponse.FromString,
            )
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                await put(listed(VALUES_MAX - 1))
            assert refused.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
            for _count in range(2):  # It is counted for each request anew.
                await put(listed(VALUES_MAX - 2))

    asyncio.run(run())
    assert len(table.asked) == 2


@pytest.mark.parametrize(
    "operation, members_of",
    [
        ("TransactWriteItems", lambda count: {"TransactItems": [{}] * count}),
        ("ExecuteTransaction", lambda count: {"TransactStatements": [{}] * count}),
        ("ExecuteStatement", lambda count: {"Parameters": [{"S": ""}] * count}),
        ("BatchWriteItem", lambda count: {"RequestItems": {"t": [{}] * (count - 1)}}),
        ("PutItem", lambda count: {"Item": {"a": {"SS": [""] * (count - 1)}}}),
        ("PutItem", lambda count: {"Item": {"a": {"BS": [""] * (count - 1)}}}),
        # Without items a request may have half as many here.
        (
            "Scan",
            lambda count: {"ExpressionAttributeNames": {f"#{n}": "" for n in range(count - 50)}},
        ),
    ],
)
def test_the_members_of_every_list_map_and_set_count_once(operation, members_of) -> None:
    limits = GrpcLimits(values_max=VALUES_MAX, values_without_items_max=50)

    def read(count):
        request = serialized(OPERATIONS[operation].request, members_of(count))
        return asyncio.run(UnaryMessages(OPERATIONS[operation], limits).read(request))

    assert read(VALUES_MAX) == members_of(VALUES_MAX)
    with pytest.raises(RequestEntityTooLargeException):
        read(VALUES_MAX + 1)


def with_iterations(work):
    """Return a coroutine's result, and how often others had a turn meanwhile."""

    async def run():
        task, iterations = asyncio.create_task(work), 0
        while not task.done():
            iterations += 1
            await asyncio.sleep(0)
        return task.result(), iterations

    return asyncio.run(run())


def test_a_long_message_is_converted_in_slices_and_a_short_one_at_once() -> None:
    messages, put = UnaryMessages(OPERATIONS["PutItem"], GrpcLimits()), OPERATIONS["PutItem"]
    item = {"a": {"L": [{"M": {"n": {"N": str(number)}}} for number in range(10_000)]}}

    members, iterations = with_iterations(messages.read(serialized(put.request, {"Item": item})))
    assert members == {"Item": item}
    assert iterations > 20
    answer, iterations = with_iterations(messages.write_long(orjson.dumps({"Attributes": item})))
    assert answer == serialized(put.response, {"Attributes": item})
    assert iterations > 10
    assert with_iterations(messages.read(listed(100).SerializeToString()))[1] == 1
