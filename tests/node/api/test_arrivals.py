"""Large requests are read only when there is room for them, whichever way they come."""

import asyncio
import gzip
from functools import partial

import orjson
import pytest

from stator_node.api import arrivals
from stator_node.api.admission import Admission
from stator_node.api.arrivals import Arrivals
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.client import Client
from stator_node.pending import Pending
from support import virtual_time
from support.api import grpc_calls, http_wire
from support.api.small_table import SmallTable, running_endpoint

MB = 1_048_576
TEXT = "x" * MB
WRITES = {"RequestItems": {"Things": [{"PutRequest": {"Item": {"text": {"S": TEXT}}}}]}}
CLIENTS = 8


def small_admission():
    """It lets one batch begin at once and one from its queue, and a third arrive."""
    queues = Admission(12 * MB)
    queues.arrivals = Arrivals(MB // 2)
    return queues


def test_a_small_claim_passes_large_ones_but_not_those_that_have_waited_long():
    async def main():
        room, granted, claims = Arrivals(1), [], {}
        for name, megabytes in ("first", 1), ("old", 10), ("large", 10), ("gone", 1), ("small", 1):
            claims[name] = room.claim(megabytes * MB, partial(granted.append, name))
            await asyncio.sleep(10 if name == "old" else 0)
        room.release(claims["gone"])
        for name in ("first", "old", "small", "large"):
            assert room.taken_bytes == claims[name].size
            room.release(claims[name])
            await asyncio.sleep(0)

        assert (granted, room.taken_bytes, room.waiting) == (["old", "small", "large"], 0, 0)

    virtual_time.run(main())


def test_nobody_passes_a_request_whose_size_is_a_guess():
    async def main():
        room = Arrivals(1)
        first = room.claim(MB, pytest.fail)
        guess, later = room.claim(16 * MB, list, is_guess=True), room.claim(MB, pytest.fail)
        room.release(first)
        assert (room.taken_bytes, later.granted_at) == (guess.size, None)

    virtual_time.run(main())


def test_a_slow_request_loses_its_room_only_if_another_waits():
    async def main():
        room = Arrivals(1)
        slow = room.claim(10 * MB, pytest.fail)
        await asyncio.sleep(arrivals.GRACE_SECONDS + 2)
        room.release_if_slow(slow, 0)
        other = room.claim(MB, lambda: None)
        room.release_if_slow(slow, 3 * MB)
        assert other.granted_at is None
        room.release_if_slow(slow, MB)
        assert room.taken_bytes == MB

    virtual_time.run(main())


class Writes(SmallTable):
    """Answers a batch only when it is told to."""

    def __init__(self):
        super().__init__()
        self.begun = []

    def execute(self, operation, body, caller):
        if operation != "BatchWriteItem":
            return b"{}"
        self.begun.append(Pending())
        return self.begun[-1]


async def serve_flood(queues, begun, answers, light_request):
    await http_wire.until(lambda: queues.arrivals.waiting == CLIENTS - 3 and queues.waiting == 1)
    await light_request()
    await http_wire.until(lambda: len(begun) == 2)
    for number in range(CLIENTS):
        await http_wire.until(lambda number=number: len(begun) > number)
        assert len(begun) <= number + 2
        begun[number].resolve(b"{}")
    answered = await asyncio.gather(*answers)
    assert queues.arrivals.taken_bytes == queues.load.heavy_bytes == 0
    return answered


def test_by_http_the_others_wait_unread_and_all_are_served():
    held, queues = http_wire.Held(), small_admission()
    request = http_wire.request("Query", orjson.dumps(WRITES))

    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor(Query=held)) as served:
            served.endpoint.admission = queues
            light, *clients = [await served.connect() for _ in range(CLIENTS + 1)]
            answers = [asyncio.create_task(client.ask(request)) for client in clients]

            async def light_request():
                assert (await light.ask(http_wire.request())).status == 200
                assert served.endpoint.held_bytes < CLIENTS * arrivals.LARGE_BYTES

            replies = await serve_flood(queues, held.pending, answers, light_request)
            assert {reply.status for reply in replies} == {200}

    http_wire.run(main())


def test_compressed_requests_weigh_what_they_inflate_to():
    held, queues = http_wire.Held(), small_admission()
    body = gzip.compress(orjson.dumps(WRITES))
    request = http_wire.request("Query", body, content_encoding="gzip")

    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor(Query=held)) as served:
            served.endpoint.admission = queues
            clients = [await served.connect() for _ in range(CLIENTS)]
            answers = asyncio.gather(*(client.ask(request) for client in clients))
            await http_wire.until(lambda: (len(held.pending), queues.waiting) == (2, CLIENTS - 2))
            for number in range(CLIENTS):
                await http_wire.until(lambda number=number: len(held.pending) > number)
                held.pending[number].resolve(b"{}")
            assert {reply.status for reply in await answers} == {200}

    http_wire.run(main())


def test_a_client_that_leaves_before_its_body_has_come_gives_its_room_back():
    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor()) as served:
            room, client = served.endpoint.admission.arrivals, await served.connect()
            await client.send(http_wire.request(body=b"", content_length=str(MB)), b" " * 50_000)
            await http_wire.until(lambda: room.taken_bytes == MB)
            client.writer.close()
            await http_wire.until(lambda: room.taken_bytes == 0)

    http_wire.run(main())


def test_answers_that_a_client_has_not_read_weigh_until_it_has():
    async def main():
        executor = http_wire.ScriptedExecutor(Query=lambda *_: b" " * (16 * MB))
        async with http_wire.serving(executor) as served:
            load, client = served.endpoint.admission.load, await served.connect()
            await client.send(http_wire.request("Query"))
            await http_wire.until(lambda: load.heavy_bytes > 4 * MB)
            await client.reply()
            await http_wire.until(lambda: load.heavy_bytes == 0)

    http_wire.run(main())


def test_by_unary_calls_the_others_wait_unread_and_all_are_served():
    table, queues, batch = Writes(), small_admission(), data_pb2.BatchWriteItemRequest()
    batch.request_items["Things"].requests.add().put_request.item["text"].s = TEXT[: MB * 3 // 4]

    async def scenario(_, channel):
        answers = [grpc_calls.call(channel, "BatchWriteItem", batch)]
        await http_wire.until(lambda: table.begun)  # Behind a backlog, it would have been queued.
        answers += [grpc_calls.call(channel, "BatchWriteItem", batch) for _ in range(CLIENTS - 1)]
        light_request = partial(grpc_calls.call, channel, "DescribeLimits")
        await serve_flood(queues, table.begun, answers, light_request)

    grpc_calls.serve(table, scenario, admission=queues)


def test_by_the_python_client_the_others_wait_unread_and_all_are_served():
    table, queues = Writes(), small_admission()

    async def main():
        async with running_endpoint(table, admission=queues) as (_, address):

            async def call(operation, members):
                async with Client(address, "any", "any", tls=False) as client:
                    return await client.call(operation, members)

            answers = [asyncio.create_task(call("BatchWriteItem", WRITES)) for _ in range(CLIENTS)]
            await serve_flood(queues, table.begun, answers, partial(call, "DescribeLimits", {}))

    asyncio.run(main())
