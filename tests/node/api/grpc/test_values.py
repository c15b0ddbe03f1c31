"""Values that are refused: too many in one request, endless ones, binary that is none."""

from __future__ import annotations

import asyncio
from typing import Any

import grpc
import grpc.aio
import pytest

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import OPERATIONS, NotInContract
from stator_node.api.grpc.convert import JSON, PYTHON
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.values import TooManyValues
from support.api.small_table import TABLE, SmallTable, running_endpoint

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
        ("Scan", lambda count: {"ExpressionAttributeNames": {f"#{n}": "" for n in range(count)}}),
    ],
)
def test_the_members_of_every_list_and_map_count_once(operation, members_of) -> None:
    def converted(count):
        request = OPERATIONS[operation].request()
        JSON.into_message(request, members_of(count))
        return JSON.from_request(request, VALUES_MAX)

    assert converted(VALUES_MAX) == members_of(VALUES_MAX)
    with pytest.raises(TooManyValues):
        converted(VALUES_MAX + 1)


def test_a_dict_that_holds_itself_is_refused() -> None:
    endless: dict[str, Any] = {"M": {}}
    endless["M"]["a"] = endless
    with pytest.raises(NotInContract):
        PYTHON.into_message(OPERATIONS["PutItem"].request(), {"Item": {"a": endless}})


def test_base64_must_be_base64() -> None:
    with pytest.raises(NotInContract):
        JSON.into_message(OPERATIONS["PutItem"].request(), {"Item": {"a": {"B": "?"}}})
