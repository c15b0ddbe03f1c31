"""A gRPC server on a real socket, and calls as any client makes them."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import grpc
import grpc.aio
import pytest

from stator_node.api.access_keys import AccessKeys
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.server import GrpcServer
from support.api.small_table import SmallTable, running_endpoint

Scenario = Callable[[GrpcServer, grpc.aio.Channel], Awaitable[None]]


def serve(
    table: SmallTable,
    scenario: Scenario,
    access_keys: AccessKeys | None = None,
    limits: GrpcLimits | None = None,
    **options: Any,
) -> None:
    """Run the scenario against a server of its own."""

    async def run() -> None:
        async with (
            running_endpoint(table, access_keys, limits, **options) as (endpoint, address),
            grpc.aio.insecure_channel(address) as channel,
        ):
            await scenario(endpoint, channel)

    asyncio.run(run())


def call(channel: grpc.aio.Channel, name: str, message: Any = None, **options: Any) -> Any:
    """One call as any gRPC client makes it: with the types of the contract."""
    operation = OPERATIONS[name]
    method = channel.unary_unary(
        operation.method,
        request_serializer=operation.request.SerializeToString,
        response_deserializer=operation.response.FromString,
    )
    return method(message if message is not None else operation.request(), **options)


def item(key: str, **attributes: data_pb2.AttributeValue) -> data_pb2.AttributeMap:
    return data_pb2.AttributeMap(attributes={"pk": data_pb2.AttributeValue(s=key)} | attributes)


async def refusal(answer: Any) -> grpc.aio.AioRpcError:
    with pytest.raises(grpc.aio.AioRpcError) as refused:
        await answer
    return refused.value


async def until(condition: Callable[[], Any]) -> None:
    """Wait for the other side of the socket; the test's own timeout bounds it."""
    while not condition():  # noqa: ASYNC110  # what it waits for knows no events
        await asyncio.sleep(0.001)
