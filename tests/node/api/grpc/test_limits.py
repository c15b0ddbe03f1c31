"""What is over a limit of the gRPC server is refused."""

from __future__ import annotations

import contextlib

import grpc
import grpc.aio
from grpc_health.v1 import health_pb2, health_pb2_grpc

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.server import GrpcServer
from support.api.grpc_calls import call, item, refusal, serve
from support.api.small_table import TABLE, SmallTable


def test_a_request_over_the_limit_is_not_read() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        large = data_pb2.PutItemRequest(table_name=TABLE, item=item("x" * 2_000))
        error = await refusal(call(channel, "PutItem", large))
        assert error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED

    serve(table, scenario, limits=GrpcLimits(request_bytes_max=1_000))
    assert table.asked == []


def test_a_small_request_that_unpacks_to_a_large_one_is_not_read() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        large = data_pb2.PutItemRequest(table_name=TABLE, item=item("x" * 1_000_000))
        answer = call(channel, "PutItem", large, compression=grpc.Compression.Gzip)
        assert (await refusal(answer)).code() is grpc.StatusCode.RESOURCE_EXHAUSTED

    serve(table, scenario, limits=GrpcLimits(request_bytes_max=100_000))
    assert table.asked == []


def test_sixteen_megabytes_are_a_request() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        large = data_pb2.PutItemRequest(table_name=TABLE, item=item("x" * (16 * 1_048_576 - 100)))
        await call(channel, "PutItem", large)

    serve(table, scenario)
    assert len(table.asked) == 1


def test_health_watchers_are_bounded_and_take_nothing_from_calls() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        health, asked = health_pb2_grpc.HealthStub(channel), health_pb2.HealthCheckRequest()
        first, second = health.Watch(asked), health.Watch(asked)
        await first.read()
        await second.read()
        error = await refusal(health.Watch(asked).read())
        assert error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        await health.Check(asked)
        await call(channel, "DescribeLimits")
        first.cancel()
        while True:  # until the server has seen that
            with contextlib.suppress(grpc.aio.AioRpcError):
                return await health.Watch(asked).read()

    serve(SmallTable(), scenario, limits=GrpcLimits(watchers_max=2))


def test_metadata_over_the_limit_is_refused() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "DescribeLimits", metadata=(("x", "y" * 20_000),)))
        assert error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED

    serve(table, scenario)
    assert table.asked == []


def test_every_limit_is_told_to_grpc() -> None:
    options = dict(GrpcLimits(ping_seconds_min=1.5).options())
    assert options["grpc.max_receive_message_length"] == 32 * 1_048_576
    assert options["grpc.http2.min_recv_ping_interval_without_data_ms"] == 1_500
    assert options["grpc.http2.max_ping_strikes"] == 2
    assert options["grpc.max_connection_idle_ms"] == 900_000
