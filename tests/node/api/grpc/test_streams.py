"""The stream of calls over a real socket: its answers, callers, deadlines and end."""

from __future__ import annotations

import asyncio
import time
from dataclasses import replace

import grpc
import orjson
import pytest

from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.server import FLUSH_SECONDS
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from support.api.call_stream import RawStream, call_of, error_of, signed_batch
from support.api.grpc_calls import call, serve, until
from support.api.small_table import TABLE, SmallTable, running_endpoint

KEY = AccessKey("AKID", "secret", "token")
HASTY = GrpcLimits(heartbeat_seconds=0.02)
MB = 1_048_576
Code = grpc.StatusCode


def table_with_pending(count=1):
    table, pendings = SmallTable(), [Pending() for _ in range(count)]
    table.later += pendings
    return table, pendings


def test_a_stream_is_greeted_answers_its_calls_together_and_ends_when_its_client_does():
    item = {"pk": {"S": "a"}}

    async def scenario(_, channel):
        stream = RawStream(channel, KEY)
        assert await stream.call.read() == stream_pb2.AnswerBatch()
        await stream.ask(call_of(0, "PutItem", {"TableName": TABLE, "Item": item}))
        gets = [call_of(2**64 - n, "GetItem", {"Key": item}) for n in (1, 2, 3)]
        answers = await stream.ask(*gets)
        assert {answer.id for answer in answers} == {get.id for get in gets}
        assert [orjson.loads(answer.body) for answer in answers] == [{"Item": item}] * 3
        assert len(stream.messages) == 2
        await stream.call.done_writing()
        assert await stream.rest() == ([], Code.OK)

    serve(SmallTable(), scenario, AccessKeys({"AKID": KEY}))


def test_each_call_has_its_own_deadline_and_one_answer():
    table, (slow, hasty) = table_with_pending(2)

    async def scenario(_, channel):
        stream = RawStream(channel)
        await stream.send(call_of(1), call_of(2, timeout_milliseconds=20))
        (answer,) = await stream.answers(1)
        assert (answer.id, error_of(answer)) == (2, "InternalServerError")
        await stream.call.done_writing()
        hasty.resolve(b"{}")
        slow.resolve(b"{}")
        assert await stream.rest() == ([stream_pb2.Answer(id=1, body=b"{}")], Code.OK)

    serve(table, scenario)


def test_answers_of_successive_iterations_share_a_message():
    table, (first, second) = table_with_pending(2)

    async def scenario(_, channel):
        stream = RawStream(channel)
        await stream.call.read()
        await stream.send(call_of(1), call_of(2))
        await until(lambda: len(table.asked) == 2)
        await RawStream(channel).ask(call_of(3))  # By now the greeting's write has returned.
        first.resolve(b"{}")
        await asyncio.sleep(0)
        second.resolve(b"{}")
        await stream.answers(2)
        assert len(stream.messages) == 1

    serve(table, scenario)


def test_a_stop_asks_for_the_end_and_answers_the_calls_that_were_on_their_way():
    table, (pending,) = table_with_pending()

    async def scenario(endpoint, channel):
        stream = RawStream(channel)
        await stream.send(call_of(1))
        await until(lambda: table.asked)
        stopping = asyncio.ensure_future(endpoint.stop(30))
        await stream.until_ending()
        assert error_of((await stream.ask(call_of(2)))[0]) is None
        assert await RawStream(channel).rest() == ([], Code.UNAVAILABLE)
        await stream.call.done_writing()
        pending.resolve(b"{}")
        assert await stream.rest() == ([stream_pb2.Answer(id=1, body=b"{}")], Code.OK)
        await asyncio.wait_for(stopping, 5)

    serve(table, scenario)


def test_a_stopping_server_sends_its_clients_elsewhere_while_their_calls_end():
    table, (pending, slow) = table_with_pending(2)

    async def scenario(endpoint, channel):
        stream = RawStream(channel)
        await stream.send(call_of(1))
        await until(lambda: table.asked)
        unary = call(channel, "DescribeLimits")
        await until(lambda: len(table.asked) == 2)
        stopping = asyncio.ensure_future(endpoint.stop(30))
        await asyncio.wait_for(channel.wait_for_state_change(grpc.ChannelConnectivity.READY), 5)
        pending.resolve(b"{}")
        await stream.call.done_writing()
        assert await stream.rest() == ([stream_pb2.Answer(id=1, body=b"{}")], Code.OK)
        assert not (await asyncio.wait([stopping], timeout=2 * FLUSH_SECONDS))[0]
        slow.resolve(b"{}")
        await unary
        await stopping

    serve(table, scenario)


def test_a_stop_does_not_wait_for_an_idle_client_that_ignores_it():
    async def scenario(endpoint, channel):
        stream = RawStream(channel)
        await stream.call.read()
        await asyncio.wait_for(endpoint.stop(30), 5)
        assert await stream.rest() == ([], Code.UNAVAILABLE)

    serve(SmallTable(), scenario, limits=replace(HASTY, stream_stop_seconds=0.02))


def test_an_idle_stream_has_a_heartbeat_is_asked_to_end_and_then_ends():
    clock, limits = ManualClock(), replace(HASTY, paused_seconds_max=60)

    async def run():
        async with (
            running_endpoint(SmallTable(), limits=limits, clock=clock) as (_, address),
            grpc.aio.insecure_channel(address) as channel,
        ):
            stream = RawStream(channel)
            await stream.call.read()
            clock.advance(39)
            assert await stream.call.read() == stream_pb2.AnswerBatch()
            clock.advance(1)
            assert await stream.call.read() == stream_pb2.AnswerBatch(is_ending=True)
            clock.advance(20)
            assert await stream.rest() == ([], Code.UNAVAILABLE)

    asyncio.run(run())


@pytest.mark.parametrize("heartbeat_seconds, seconds", [(59, 60), (1, 3)])
def test_a_server_that_was_frozen_begins_nothing_from_its_old_streams(heartbeat_seconds, seconds):
    table, clock = SmallTable(), ManualClock()

    async def run():
        limits = GrpcLimits(heartbeat_seconds=heartbeat_seconds)
        async with (
            running_endpoint(table, limits=limits, clock=clock) as (_, address),
            grpc.aio.insecure_channel(address) as channel,
        ):
            stream = RawStream(channel)
            await stream.call.read()
            clock.advance(seconds)
            assert error_of((await stream.ask(call_of(1)))[0]) == "ServiceUnavailable"
            assert stream.messages[0].is_ending

    asyncio.run(run())
    assert table.asked == []


def test_each_batch_is_authenticated_anew_and_a_refused_one_fails_alone():
    table, known = SmallTable(), {"AKID": KEY}

    async def errors_of(stream, message):
        await stream.call.write(message)
        return {error_of(answer) for answer in await stream.answers(2)}

    async def scenario(_, channel):
        stream, calls = RawStream(channel, KEY), [call_of(1), call_of(2)]
        forged = signed_batch(calls, replace(KEY, secret_access_key="guess"))
        assert await errors_of(stream, forged) == {"InvalidSignatureException"}
        assert await errors_of(stream, signed_batch(calls)) == {"IncompleteSignatureException"}
        stale = signed_batch(calls, KEY, time.time() - 1_000)
        assert await errors_of(stream, stale) == {"InvalidSignatureException"}
        assert await errors_of(stream, signed_batch(calls, KEY)) == {None}
        known["AKID"] = replace(KEY, expiration=1.0)
        assert await errors_of(stream, signed_batch(calls, KEY)) == {"ExpiredTokenException"}
        del known["AKID"]
        assert await errors_of(stream, signed_batch(calls, KEY)) == {"UnrecognizedClientException"}
        missing = {"MissingAuthenticationTokenException"}
        assert await errors_of(RawStream(channel), signed_batch(calls)) == missing

    serve(table, scenario, AccessKeys(known))
    assert [caller.origin.address for _, _, caller in table.asked] == ["127.0.0.1"] * 2


def test_a_message_that_is_no_batch_ends_the_stream_after_its_open_calls():
    table, (pending,) = table_with_pending()

    async def scenario(_, channel):
        stream = RawStream(channel)
        await stream.send(call_of(1))
        await stream.call.write(b"\xff")
        await RawStream(channel).ask(call_of(2))
        pending.resolve(b"{}")
        assert await stream.rest() == ([stream_pb2.Answer(id=1, body=b"{}")], Code.INVALID_ARGUMENT)

    serve(table, scenario)


def test_a_call_of_over_sixteen_megabytes_fails_alone():
    async def scenario(_, channel):
        calls = call_of(1, "PutItem", bytes(16 * MB + 1)), call_of(2)
        answers = await RawStream(channel).ask(*calls)
        assert [*map(error_of, answers)] == ["RequestEntityTooLargeException", None]

    serve(SmallTable(), scenario)


def table_of_large_pages():
    table = SmallTable()
    table.items["a"] = {"pk": {"S": "a" * MB}}
    return table


def test_a_client_that_reads_late_gets_every_answer():
    table = table_of_large_pages()

    async def scenario(endpoint, channel):
        stream, budget = RawStream(channel), endpoint.load_services().streams.gateway.budget
        await stream.send(*[call_of(n, "Scan") for n in range(100)])
        await until(lambda: budget.held_bytes > 2 * MB)
        await RawStream(channel).ask(call_of(1))
        assert budget.held_bytes < 5 * MB
        assert sorted(answer.id for answer in await stream.answers(100)) == [*range(100)]

    serve(table, scenario)


@pytest.mark.parametrize(
    "limits", [{"unread_seconds_max": 0.1}, {"stalled_seconds_max": 0.1, "held_bytes_max": MB}]
)
def test_a_client_that_does_not_read_loses_its_stream(limits):
    table = table_of_large_pages()

    async def scenario(endpoint, channel):
        stream, streams = RawStream(channel), endpoint.load_services().streams
        await stream.send(*[call_of(n, "Scan") for n in range(200)])
        await until(lambda: table.asked)
        (exchange,) = streams.open
        await until(exchange._stream.is_idle)
        assert streams.gateway.budget.held_bytes < 2 * MB
        answers, code = await stream.rest()
        assert len(answers) < 200 and code == Code.RESOURCE_EXHAUSTED

    serve(table, scenario, limits=replace(HASTY, **limits))


def test_a_cancelled_stream_leaves_nothing_behind(caplog):
    table, (pending,) = table_with_pending()

    async def scenario(endpoint, channel):
        stream, streams = RawStream(channel), endpoint.load_services().streams
        await stream.send(call_of(1, "Scan"), call_of(2, "Scan"))
        await until(lambda: table.asked)
        stream.call.cancel()
        await until(lambda: not streams.open)
        pending.resolve(b"{}")
        assert (streams.gateway.budget.held_bytes, streams.gateway.budget.reserved_bytes) == (0, 0)

    serve(table, scenario, limits=GrpcLimits(lane_bytes_max=MB))
    assert (len(table.asked), caplog.text) == (1, "")


@pytest.mark.long
def test_thousands_of_idle_streams_leave_room_for_calls_and_have_a_bound():
    async def scenario(endpoint, channel):
        address = endpoint._address
        own = [("grpc.use_local_subchannel_pool", 1)]
        channels = [grpc.aio.insecure_channel(address, own) for _ in range(2)]
        streams = [RawStream(channels[n % 2]) for n in range(2_000)]
        await asyncio.gather(*(stream.call.read() for stream in streams))
        await call(channel, "DescribeLimits")
        assert error_of((await streams[0].ask(call_of(1)))[0]) is None
        assert await RawStream(channel).rest() == ([], Code.RESOURCE_EXHAUSTED)
        await asyncio.gather(*(opened.close() for opened in channels))

    serve(SmallTable(), scenario, limits=GrpcLimits(streams_max=2_000))
