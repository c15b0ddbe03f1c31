"""Under too much load a gateway serves on and refuses early; a burst or a pause is no overload."""

import asyncio
import itertools
from collections import Counter
from functools import partial

import orjson
import pytest

from stator_node.api import admission
from stator_node.api.admission import UNDER_WAY_MAX, WAITING_MAX, WAITING_MIN, Admission
from stator_node.api.http.connection import HttpConnection
from stator_node.api.http.parser import RequestParser
from support import virtual_time
from support.api import http_wire


class Pool:
    """Behind an admission: it serves so many requests a second, one after the other."""

    def __init__(self, rate):
        self.admission, self.loop, self.rate = Admission(), asyncio.get_running_loop(), rate
        self.begun, self.refused, self.waits = [], [], {}
        self.under_way = self.under_way_most = self.waiting_most = 0
        self._numbers, self._free_at = itertools.count(), 0.0

    def send(self, table="Flood", body=None):
        request = table, next(self._numbers)
        begin = partial(self._begin, request, self.loop.time())
        body = body or orjson.dumps({"TableName": table})
        refuse = partial(self.refused.append, request)
        if self.admission.is_refusing and (queue := self.admission.full_queue("PutItem", body)):
            self.admission.turn_away(queue, refuse)
        elif (under_way := self.admission.room()) is not None:
            begin(under_way)
        else:
            self.admission.enqueue("PutItem", body, begin, refuse)
        self.waiting_most = max(self.waiting_most, self.admission.waiting)

    async def offer(self, rate, seconds, table="Flood", step=0.1):
        for _ in range(int(seconds / step)):
            for _ in range(int(rate * step)):
                self.send(table)
            await asyncio.sleep(step)

    def stall(self, seconds):
        self._free_at += seconds

    async def until_idle(self):
        while self.admission.room() is None or self.under_way:  # noqa: ASYNC110  # virtual time
            await asyncio.sleep(0.1)

    def _begin(self, request, since, under_way):
        self.begun.append(request)
        self.waits[request] = self.loop.time() - since
        under_way.add(request)
        if request[0] != "Stuck":
            self.under_way += 1
            self.under_way_most = max(self.under_way_most, self.under_way)
            self._free_at = max(self._free_at, self.loop.time()) + 1 / self.rate
            self.loop.call_at(round(self._free_at, 2), self._end, request, under_way)

    def _end(self, request, under_way):
        self.under_way -= 1
        under_way.discard(request)


@pytest.fixture(autouse=True)
def few_polls(monkeypatch):
    monkeypatch.setattr(admission, "POLL_SECONDS", 0.02)


def on_pool(rate):
    async def run(test):
        await test(Pool(rate))

    return lambda test: lambda: virtual_time.run(run(test))


@on_pool(rate=1_000)
async def test_at_twice_the_load_answers_and_refusals_come_at_once(pool):
    await pool.offer(2_000, 7, step=0.02)
    begun, refused = len(pool.begun), len(pool.refused)
    await pool.offer(2_000, 2, step=0.02)

    assert len(pool.begun) - begun == pytest.approx(2_000, rel=0.1)
    assert len(pool.refused) - refused == pytest.approx(2_000, rel=0.1)
    assert pool.admission.shed == len(pool.refused)
    assert max(pool.waits[each] for each in pool.begun[begun:]) < 0.05
    assert pool.under_way < 100 and pool.under_way_most <= 2 * UNDER_WAY_MAX
    await pool.until_idle()
    assert pool.begun == sorted(pool.begun)
    assert sorted(pool.begun + pool.refused) == [("Flood", number) for number in range(18_000)]


@on_pool(rate=1_000)
async def test_after_an_overload_a_burst_is_served_again(pool):
    await pool.offer(2_000, 5, step=0.02)
    await pool.offer(500, 5, step=0.02)
    refused = len(pool.refused)
    await pool.offer(20_000, 0.1)
    await pool.until_idle()

    assert refused and len(pool.refused) == refused


@on_pool(rate=500)
async def test_refusals_are_paced_by_what_is_begun_and_none_is_left_out(pool):
    await pool.offer(1_000, 8, step=0.02)
    await pool.offer(8_000, 0.2, step=0.02)
    begun, refused = len(pool.begun), len(pool.refused)
    await pool.offer(8_000, 0.8, step=0.02)

    assert len(pool.refused) - refused == pytest.approx(5 * (len(pool.begun) - begun), rel=0.1)
    assert pool.admission.shed > len(pool.refused)
    await pool.until_idle()
    assert len(pool.begun) + len(pool.refused) == 16_000


@on_pool(rate=100)
async def test_refusals_do_not_pile_up_for_clients_that_send_on_without_waiting(pool):
    await pool.offer(40_000, 1)

    assert pool.admission.shed - len(pool.refused) <= admission.REFUSALS_WAITING_MAX
    assert pool.refused == sorted(set(pool.refused))


@on_pool(rate=2_000)
async def test_a_short_stall_of_the_pool_delays_no_refusal(pool):
    await pool.offer(4_000, 7, step=0.02)
    pool.stall(0.25)
    for _ in range(20):
        await pool.offer(4_000, 0.02, step=0.02)
        assert pool.admission.shed == len(pool.refused)


@on_pool(rate=100)
async def test_slow_requests_do_not_pile_up_behind_the_gateway(pool):
    await pool.offer(500, 10)

    assert pool.under_way_most <= 2 * UNDER_WAY_MAX
    assert pool.refused


@on_pool(rate=1_000)
async def test_a_burst_is_served_as_far_as_it_may_wait(pool):
    for _ in range(admission.BEGUN_PER_TURN_MAX + WAITING_MAX + 30):
        pool.send()
    await pool.until_idle()

    assert pool.waiting_most == WAITING_MAX
    assert len(pool.refused) == 30


@on_pool(rate=1_000)
async def test_a_pause_of_the_process_is_no_overload(pool):
    await pool.offer(30_000, 0.1)
    pool.rate, pool.loop.jumping.now = 20_000, pool.loop.time() + 60
    await pool.offer(10_000, 0.5)

    assert pool.waiting_most > 2 * WAITING_MIN
    assert not pool.refused


@on_pool(rate=1_000)
async def test_few_are_never_refused_however_slowly_they_are_served(pool):
    for _ in range(10):  # None is ever answered.
        while pool.admission.waiting < WAITING_MIN and not pool.refused:
            pool.send("Stuck")
        await asyncio.sleep(0.7)

    assert not pool.refused


@on_pool(rate=1_000)
async def test_a_neighbour_passes_a_table_whose_requests_are_refused(pool):
    await asyncio.gather(pool.offer(6_000, 3, "Stuck"), pool.offer(50, 3, "Quiet"))

    assert {table for table, _ in pool.refused} == {"Stuck"}
    assert max(wait for (table, _), wait in pool.waits.items() if table == "Quiet") <= 0.021


@on_pool(rate=1_000)
async def test_large_requests_go_ahead_rather_than_fill_the_memory(pool):
    body = b'{"RequestItems": {"Large": [' + bytes(admission.WAITING_BYTES_MAX // 8)
    for _ in range(UNDER_WAY_MAX):
        pool.send("Stuck")
    await asyncio.sleep(0)
    for _ in range(100):
        pool.send("Large", body)

    assert not pool.refused
    assert Counter(table for table, _ in pool.begun)["Large"] >= 90


def test_over_http_a_refusal_is_a_throttle_and_the_connection_goes_on(monkeypatch):
    monkeypatch.setattr(admission, "UNDER_WAY_MAX", 1)
    monkeypatch.setattr(admission, "WAITING_MAX", 1)
    monkeypatch.setattr(admission, "TICK_SECONDS", http_wire.NEVER)
    held = http_wire.Held()
    executor = http_wire.ScriptedExecutor(GetItem=held)

    async def main():
        async with http_wire.serving(executor) as served:
            queue = served.endpoint.admission
            *taken, late = [await served.connect() for _ in range(4)]
            for count, client in enumerate(taken, 1):
                await client.send(http_wire.request("GetItem"))
                await http_wire.until(lambda n=count: len(held.pending) == min(n, 2))
            await http_wire.until(lambda: queue.waiting == 1)

            refusal = await late.ask(http_wire.request("GetItem"))
            assert refusal.error[:2] == (400, "ThrottlingException")
            probe = http_wire.request(body=b"", method="GET", without=("x-amz-target",))
            assert (await late.ask(probe)).status == 200
            assert (len(executor.calls), queue.shed) == (2, 1)

            for number in (1, 2, 0):
                await http_wire.until(lambda n=number: len(held.pending) > n)
                held.pending[number].resolve(b'{"n":%d}' % number)
                assert (await taken[number].reply()).json == {"n": number}
            assert (await late.ask(http_wire.request("PutItem"))).status == 200

    http_wire.run(main())


class Wire:
    """The transport of a new connection. It keeps the statuses of the answers that are written."""

    def __init__(self, server):
        self.statuses, self.connection = [], HttpConnection(server)
        self.connection.connection_made(self)

    def get_extra_info(self, _name):
        return None

    def set_write_buffer_limits(self, high, low):
        pass

    def write(self, answer):
        self.statuses.append(answer[9:12])


def test_a_request_is_refused_unparsed_unless_it_stands_behind_or_within_another(monkeypatch):
    held, flood, parsed = http_wire.Held(), http_wire.request("PutItem"), []
    feed = RequestParser.feed
    monkeypatch.setattr(RequestParser, "feed", lambda *both: parsed.append(feed(*both)))

    def receive(wire, data):
        """Return whether it was parsed, and how it was answered."""
        parsed.clear()
        wire.statuses.clear()
        wire.connection.data_received(data)
        return bool(parsed), wire.statuses

    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor(GetItem=held)) as served:
            idle, busy, unfinished = all_three = [Wire(served.endpoint) for _ in range(3)]
            receive(busy, http_wire.request("GetItem"))
            receive(unfinished, http_wire.request(body=flood).removesuffix(flood))
            monkeypatch.setattr(admission, "UNDER_WAY_MAX", 0)
            monkeypatch.setattr(admission, "WAITING_MAX", 0)

            assert receive(idle, flood) == (True, [b"400"])
            assert receive(idle, flood) == (False, [b"400"])
            assert receive(busy, flood) == (True, [])
            assert receive(unfinished, flood) == (True, [b"400"])
            probe = http_wire.request(body=b"", method="GET", without=("x-amz-target",))
            assert receive(idle, probe) == (True, [b"200"])
            assert served.endpoint.admission.shed == 3

            for _ in range(admission.REFUSALS_PER_TICK_MIN - 3):
                assert receive(idle, flood) == (False, [b"400"])
            assert receive(idle, flood) == (False, [])  # A refusal that must wait is as cheap.
            assert receive(idle, probe) == (True, [])
            await http_wire.until(lambda: idle.statuses == [b"400", b"200"])
            for each in all_three:
                each.connection.connection_lost(None)

    http_wire.run(main())


@on_pool(rate=1e9)
async def test_while_grpc_has_a_backlog_requests_begin_in_proportion_to_its_calls(pool):
    unary = []
    for _ in range(3 * admission.ROUND_CALLS):
        pool.admission.note_backlog()
        pool.admission.enqueue_by(("PutItem", b"Flood", "unary"), 1, unary.append, pytest.fail)
        for _ in range(30):
            pool.send()
        await asyncio.sleep(0)

    assert len(unary) == 3 * admission.UNARY_PER_ROUND
    assert len(pool.begun) == 3 * admission.OTHERS_PER_ROUND
    pool.admission.end_backlog()
    await asyncio.sleep(0)
    assert len(unary) == 3 * admission.ROUND_CALLS
    await pool.until_idle()
    assert len(pool.begun) == 90 * admission.ROUND_CALLS


@on_pool(rate=1e9)
async def test_a_backlog_that_does_not_move_holds_up_no_request_by_http(pool):
    pool.admission.note_backlog()
    pool.send()
    await asyncio.sleep(1.5 * admission.POLL_SECONDS)

    assert len(pool.begun) == 1


@on_pool(rate=1e9)
async def test_beside_a_streams_batches_turns_are_short_only_for_http(pool):
    async def begun_at_once(way):
        await asyncio.sleep(0)
        return sum(pool.admission.room(way) is not None for _ in range(1_000))

    pool.admission.note_batch(admission.BATCH_CALLS_MIN - 1)
    assert await begun_at_once("http") == 512
    pool.admission.note_batch(admission.BATCH_CALLS_MIN)
    assert (await begun_at_once("http"), await begun_at_once("stream")) == (43, 512)
    for _ in range(200):
        pool.send()
    await asyncio.sleep(0)
    assert len(pool.begun) == 43
    await asyncio.sleep(1)
    assert await begun_at_once("http") == 512
