"""A call's way through its attempts, the same in the asynchronous and the blocking client."""

from __future__ import annotations

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from opentelemetry import trace

from stator_core import errors
from stator_node.client import RetryPolicy
from support.api.scripted_gateway import BREAK, HOLD, BareAsyncClient, BareClient, ScriptedGateway
from support.blackbox import free_port, wait_for


class InNewLoops:
    """The asynchronous client, with an `asyncio.run` for each call."""

    def __init__(self, *arguments, **options):
        self._client = BareAsyncClient(*arguments, **options)

    def ask(self, *arguments, **options):
        return asyncio.run(self._client.ask(*arguments, **options))

    def close(self):
        asyncio.run(self._client.close())


@pytest.fixture
def gateway():
    with ScriptedGateway() as gateway:
        yield gateway


@pytest.fixture(params=[BareClient, InNewLoops])
def connect(request, gateway):
    clients = []

    def connect(address=gateway.address, **options):
        clients.append(request.param(address, tls=False, chance=lambda: 0.0, **options))
        return clients[-1]

    yield connect
    for client in clients:
        client.close()


def test_the_attempts_of_a_write_share_an_id_and_say_when_one_is_in_doubt(gateway, connect):
    gateway.script += [errors.ThrottlingException(), BREAK, errors.ServiceUnavailable()]
    client = connect()

    assert client.ask("UpdateItem", b"one") == b"one"
    assert client.ask("UpdateItem", b"two") == b"two"

    assert [call.is_resent for call in gateway.calls] == [False, False, True, True, False]
    *ids, other = (call.invocation_id for call in gateway.calls)
    assert len(set(ids)) == 1 and "" != ids[0] != other


def test_a_broken_create_table_is_not_sent_again(gateway, connect):
    gateway.script.append(BREAK)
    with pytest.raises(errors.OutcomeUnknown):
        connect().ask("CreateTable")
    assert len(gateway.calls) == 1


def test_the_policy_gives_the_pauses_and_the_attempts(gateway):
    gateway.script += [errors.ThrottlingException()] * 9
    pauses = []
    options = {"retry": RetryPolicy(3), "chance": lambda: 1.0, "pause": pauses.append}
    with (
        BareClient(gateway.address, tls=False, **options) as client,
        pytest.raises(errors.ThrottlingException),
    ):
        client.ask()
    assert (pauses, len(gateway.calls)) == ([0.05, 0.1], 3)


def test_each_call_has_its_own_time(gateway, connect):
    client = connect()
    client.ask(seconds=float("inf"))
    gateway.script.append(HOLD)

    with pytest.raises(TimeoutError, match="may have taken effect"):
        client.ask("PutItem", seconds=0.2)
    with pytest.raises(TimeoutError, match="Nothing was done"):
        client.ask("PutItem", seconds=0)
    client.ask()

    most, short, usual = (call.timeout_milliseconds for call in gateway.calls)
    assert most == 60_000 and short <= 200 and 20_000 < usual <= 30_000
    assert len(gateway.streams) == 1


def test_nobody_there_is_soon_service_unavailable(connect):
    began = time.monotonic()
    with pytest.raises(errors.ServiceUnavailable, match="refused"):
        connect(f"127.0.0.1:{free_port()}").ask("UpdateItem")
    assert time.monotonic() - began < 10


def test_too_large_a_request_is_not_sent(gateway, connect):
    with pytest.raises(errors.RequestEntityTooLargeException):
        connect().ask("PutItem", bytes(16 * 1_048_576 + 1))
    assert gateway.streams == []


def test_closing_ends_the_calls_under_way_and_later_ones(gateway, connect):
    gateway.script.append(HOLD)
    client = connect()
    with ThreadPoolExecutor() as pool:
        under_way = pool.submit(client.ask, "PutItem")
        wait_for(lambda: bool(gateway.calls), "the call")
        client.close()
        with pytest.raises(errors.OutcomeUnknown, match="closed"):
            under_way.result()
    with pytest.raises(RuntimeError, match="closed"):
        client.ask()


def test_each_call_names_the_span_of_its_caller(gateway, connect):
    client = connect()
    for number in (1, 2):
        span = trace.SpanContext(0xABC, number, False, trace.TraceFlags(1))
        with trace.use_span(trace.NonRecordingSpan(span)):
            client.ask()
    client.ask()

    parents = [f"00-{0xABC:032x}-{number:016x}-01" for number in (1, 2)]
    assert [call.traceparent for call in gateway.calls] == [*parents, ""]


def test_gathered_calls_share_messages_and_get_their_own_answers(gateway):
    requests = [b"%d" % number for number in range(3_000)]

    async def gather():
        async with BareAsyncClient(gateway.address, tls=False) as client:
            return await asyncio.gather(*(client.ask("PutItem", each) for each in requests))

    assert asyncio.run(gather()) == requests
    assert sum(len(stream.message_sizes) for stream in gateway.streams) < 1_000


def test_a_cancelled_call_that_still_waited_is_never_sent(gateway):
    async def cancel():
        async with BareAsyncClient(gateway.address, tls=False) as client:
            gateway.greets = False
            cancelled = asyncio.create_task(client.ask("PutItem", b"cancelled"))
            await asyncio.to_thread(wait_for, lambda: bool(gateway.streams), "a stream")
            cancelled.cancel()
            await asyncio.wait([cancelled])
            gateway.streams[0].is_frozen = False
            await client.ask("PutItem", b"next")

    asyncio.run(cancel())
    assert [call.request for call in gateway.calls] == [b"next"]


def test_threads_and_their_event_loops_share_a_client(gateway, connect):
    client = connect()
    requests = [b"%d" % number for number in range(200)]
    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(lambda each: client.ask("PutItem", each), requests)) == requests
    assert len(gateway.streams) == 1
