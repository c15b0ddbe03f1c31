"""Unary calls whose answers are not read, or whose requests do not arrive, are bounded."""

import asyncio

import grpc
import grpc.aio

from stator_core import errors
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.api.grpc.held_bytes import CONVERTING_MAX, OWN_BYTES, RECEIVING_MAX, HeldBytes
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.pending import Pending
from support.api.call_stream import RawStream, call_of
from support.api.grpc_calls import call, item, refusal, serve, until
from support.api.grpc_errors import error_of
from support.api.small_table import TABLE, SmallTable, running_endpoint

MEGABYTE = 1_048_576
GET = data_pb2.GetItemRequest(table_name=TABLE, key=item("a"))
# Its own connection, on which an answer stays with the server until it is asked for.
UNREAD = [("grpc.http2.bdp_probe", 0), ("grpc.use_local_subchannel_pool", 1)]


def test_a_connection_may_hold_what_is_free_and_always_a_little():
    held = HeldBytes(GrpcLimits(held_bytes_max=8 * MEGABYTE))
    connections = [held.enter(str(number)) for number in range(7)]
    for connection in connections:
        while held.has_room(connection):
            held.add(connection, OWN_BYTES)

    assert [each.held_bytes // OWN_BYTES for each in connections] == [16, 8, 4, 2, 1, 1, 1]


def test_a_client_that_does_not_read_holds_a_bounded_amount_and_others_are_served():
    table, late = SmallTable(), Pending()
    table.items["a"] = {"data": {"S": "x" * MEGABYTE}}
    table.later += [late] * 30
    limits = GrpcLimits(held_bytes_max=8 * MEGABYTE)

    async def run():
        async with (
            running_endpoint(table, limits=limits) as (endpoint, address),
            grpc.aio.insecure_channel(address, UNREAD) as idle,
            grpc.aio.insecure_channel(address) as other,
        ):
            calls = endpoint.load_services().calls
            ask = idle.unary_stream(OPERATIONS["GetItem"].method, type(GET).SerializeToString)
            unread = [ask(GET) for _ in range(30)]
            await until(lambda: len(table.asked) == 30)
            late.resolve(table.execute("GetItem", *table.asked.pop()[1:]))
            await until(lambda: calls.requests_under_way == 0)
            assert 4 * MEGABYTE <= calls.held.total <= (5 + CONVERTING_MAX) * MEGABYTE

            further = ask(GET)
            await until(lambda: calls.requests_under_way == 1)
            await call(other, "GetItem", GET)
            assert len(table.asked) == 31, "the further call waits"

            outcomes = await asyncio.gather(*(it.read() for it in unread), return_exceptions=True)
            dropped = [error_of(it) for it in outcomes if not isinstance(it, bytes)]
            assert {type(error) for error in dropped} == {errors.InternalServerError}
            assert len(await further.read()) > MEGABYTE
            await until(lambda: calls.held.total == 0)

    asyncio.run(run())


def test_the_oldest_of_too_many_stalled_requests_gives_way():
    limits = GrpcLimits(held_bytes_max=32 * MEGABYTE, stalled_seconds_max=0.01)

    async def scenario(endpoint, channel):
        calls, stalled = endpoint.load_services().calls, []
        for count in (1, 2):
            stalled.append(channel.stream_unary(OPERATIONS["GetItem"].method)())
            await until(lambda count=count: calls.requests_under_way == count)
        stalled.append(channel.stream_unary(OPERATIONS["GetItem"].method)())
        assert type(error_of(await refusal(stalled[0]))) is errors.ServiceUnavailable
        await stalled[1].write(GET.SerializeToString())
        await stalled[1]

    serve(SmallTable(), scenario, limits=limits)


def test_only_a_few_requests_of_a_connection_are_received_at_a_time():
    table = SmallTable()

    async def scenario(endpoint, channel):
        calls = endpoint.load_services().calls
        ask = channel.stream_unary(OPERATIONS["GetItem"].method)
        stalled = [ask() for _ in range(RECEIVING_MAX)]
        await until(lambda: calls.requests_under_way == RECEIVING_MAX)
        waiting = call(channel, "GetItem", GET)
        await until(lambda: calls.requests_under_way > RECEIVING_MAX or table.asked)
        await asyncio.sleep(0.05)
        assert table.asked == []
        stalled[0].cancel()
        await waiting

    serve(table, scenario)


def test_a_client_that_vanishes_with_unread_answers_leaves_nothing_held():
    table = SmallTable()
    table.items["a"] = {"data": {"S": "x" * MEGABYTE}}

    async def run():
        async with running_endpoint(table) as (endpoint, address):
            calls, streams = endpoint.load_services().calls, endpoint.load_services().streams
            budget = streams.gateway.budget
            async with grpc.aio.insecure_channel(address, UNREAD) as channel:
                unread = channel.unary_stream(OPERATIONS["Scan"].method)(b"")
                stream = RawStream(channel)
                await stream.send(*[call_of(number, "Scan") for number in range(20)])
                await until(lambda: min(calls.held.total, budget.held_bytes) > MEGABYTE)
                assert not unread.done()
            await until(lambda: not streams.open and calls.held.total == 0)
            assert (budget.held_bytes, budget.reserved_bytes) == (0, 0)

    asyncio.run(run())
