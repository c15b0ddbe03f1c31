"""The gRPC server over a real socket: its health, reflection, TLS and end."""

from __future__ import annotations

import asyncio
from pathlib import Path

import grpc
import grpc.aio
import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection_pb2, reflection_pb2_grpc

from stator_node.api.access_keys import AccessKeys
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.server import GrpcServer
from stator_node.pending import Pending
from support.api.grpc_calls import call, refusal, serve, until
from support.api.small_table import SmallTable, running_endpoint
from support.machine.certificates import Authority

SERVICE = "stator.v1.DynamoDB"
Health = health_pb2.HealthCheckResponse


# ----------------------------------------------------------------------------- health, reflection


def test_health_says_serving_and_after_drain_not_serving() -> None:
    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        stub = health_pb2_grpc.HealthStub(channel)
        for service in ("", SERVICE):
            asked = health_pb2.HealthCheckRequest(service=service)
            assert (await stub.Check(asked)).status == Health.SERVING
        await endpoint.load_services().drain()
        for service in ("", SERVICE):
            asked = health_pb2.HealthCheckRequest(service=service)
            assert (await stub.Check(asked)).status == Health.NOT_SERVING
        await call(channel, "DescribeLimits")  # Drained is not closed.

    serve(SmallTable(), scenario)


def test_health_needs_no_signature() -> None:
    """A kubelet has no access key."""

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        answer = await health_pb2_grpc.HealthStub(channel).Check(health_pb2.HealthCheckRequest())
        assert answer.status == Health.SERVING

    serve(SmallTable(), scenario, AccessKeys({}))


def test_reflection_lists_the_service_and_gives_its_contract() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        asked = [
            reflection_pb2.ServerReflectionRequest(list_services=""),
            reflection_pb2.ServerReflectionRequest(file_containing_symbol=SERVICE),
        ]
        stub = reflection_pb2_grpc.ServerReflectionStub(channel)
        answers = [answer async for answer in stub.ServerReflectionInfo(iter(asked))]
        assert SERVICE in {service.name for service in answers[0].list_services_response.service}
        assert data_pb2.DESCRIPTOR.serialized_pb in (
            answers[1].file_descriptor_response.file_descriptor_proto
        )

    serve(SmallTable(), scenario)


# -------------------------------------------------------------------------------------------- end


def test_stop_lets_a_request_under_way_finish() -> None:
    table = SmallTable()
    pending: Pending[bytes] = Pending()
    table.later.append(pending)

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        waiting = call(channel, "DescribeLimits")
        await until(lambda: table.asked)
        stopping = asyncio.ensure_future(endpoint.stop(30))
        await asyncio.sleep(0)
        pending.resolve(b'{"TableMaxReadCapacityUnits": 1}')
        assert (await waiting).table_max_read_capacity_units == 1
        await asyncio.wait_for(stopping, 5)

    serve(table, scenario)


def test_stop_does_not_wait_for_those_who_watch_the_health() -> None:
    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        watching = health_pb2_grpc.HealthStub(channel).Watch(health_pb2.HealthCheckRequest())
        assert (await watching.read()).status == Health.SERVING
        await asyncio.wait_for(endpoint.stop(30), 5)

    serve(SmallTable(), scenario)


def test_a_stopping_server_begins_nothing_new() -> None:
    table = SmallTable()
    pending: Pending[bytes] = Pending()
    table.later.append(pending)

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        waiting = call(channel, "DescribeLimits")
        await until(lambda: table.asked)
        stopping = asyncio.ensure_future(endpoint.stop(30))
        await asyncio.sleep(0)
        error = await refusal(call(channel, "DescribeLimits"))
        assert error.code() is grpc.StatusCode.UNAVAILABLE
        pending.resolve(b"{}")
        await waiting
        await stopping

    serve(table, scenario)
    assert len(table.asked) == 1


def test_stop_breaks_off_what_outlasts_the_grace() -> None:
    table = SmallTable()
    table.later.append(Pending())

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        waiting = call(channel, "DescribeLimits")
        await until(lambda: table.asked)
        await asyncio.wait_for(endpoint.stop(0.05), 5)
        await refusal(waiting)

    serve(table, scenario)


def test_with_credentials_the_server_speaks_tls(tmp_path: Path) -> None:
    authority = Authority(tmp_path, "authority")
    certificate, key = authority.sign("endpoint", dns="localhost")
    credentials = grpc.ssl_server_credentials([(key.read_bytes(), certificate.read_bytes())])

    async def run() -> None:
        async with running_endpoint(SmallTable(), credentials=credentials) as (_, address):
            named = address.replace("127.0.0.1", "localhost")
            trusting = grpc.ssl_channel_credentials(authority.certificate.read_bytes())
            async with grpc.aio.secure_channel(named, trusting) as channel:
                await call(channel, "DescribeLimits")
            async with grpc.aio.insecure_channel(named) as channel:
                error = await refusal(call(channel, "DescribeLimits"))
                assert error.code() is grpc.StatusCode.UNAVAILABLE

    asyncio.run(run())


def test_a_port_that_is_taken_is_an_error_at_start() -> None:
    """Two servers on one port would each get half of the requests."""

    async def run() -> None:
        async with running_endpoint(SmallTable()) as (_, address):
            second = GrpcServer(pytest.fail)
            with pytest.raises(OSError, match="bind"):
                await second.start("127.0.0.1", int(address.rpartition(":")[2]))
            await second.stop(0)

    asyncio.run(run())


def test_the_service_is_healthy_for_the_call_that_loads_it() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        asked = health_pb2.HealthCheckRequest(service=SERVICE)
        assert (await health_pb2_grpc.HealthStub(channel).Check(asked)).status == Health.SERVING

    serve(SmallTable(), scenario)
