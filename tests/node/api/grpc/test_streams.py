"""The stream of calls over a real socket: its answers, callers, deadlines and end."""

from __future__ import annotations

import asyncio

import grpc
import orjson

from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.pending import Pending
from support.api.call_stream import RawStream, call_of, error_of
from support.api.grpc_calls import serve, until
from support.api.small_table import TABLE, SmallTable

KEY = AccessKey("AKID", "secret", "token")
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
